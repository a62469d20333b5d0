# SPDX-License-Identifier: Apache-2.0
dnvme_add_test(model_test DEPS dnvme_model)

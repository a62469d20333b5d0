# SPDX-License-Identifier: Apache-2.0
dnvme_add_test(stream_test DEPS dnvme_stream)

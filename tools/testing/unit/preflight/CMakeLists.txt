# SPDX-License-Identifier: Apache-2.0
dnvme_add_test(preflight_test DEPS dnvme_preflight)
target_compile_definitions(preflight_test PRIVATE DNVME_TOP="${PROJECT_SOURCE_DIR}/..")

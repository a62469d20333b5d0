# SPDX-License-Identifier: Apache-2.0
dnvme_add_test(sys_test DEPS dnvme_sys_executor)
# For that file alone: what has the path of the tree in it, no other clone takes from ccache.
set_source_files_properties(samples.cpp PROPERTIES COMPILE_DEFINITIONS
                            DNVME_SAMPLES="${CMAKE_CURRENT_SOURCE_DIR}/samples")
add_subdirectory(executor)

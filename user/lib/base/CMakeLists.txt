# SPDX-License-Identifier: Apache-2.0
# Errors, sizes, time, UUIDs and logging.
dnvme_add_component(base
    LIBRARIES fmt::fmt spdlog::spdlog PkgConfig::uuid)
set_source_files_properties(version.cpp PROPERTIES COMPILE_DEFINITIONS
                            DNVME_VERSION="${PROJECT_VERSION}")

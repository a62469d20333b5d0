# SPDX-License-Identifier: Apache-2.0
# Reads and compares the members of a leg; see Documentation/design/scrub.md. May use model. Only
# kernel_step.cpp uses sys.
pkg_check_modules(isal REQUIRED IMPORTED_TARGET libisal)
dnvme_add_library(dnvme_scrub
    SOURCES compare.cpp findings.cpp kernel_step.cpp step.cpp thin_metadata.cpp
    DEPS dnvme_model dnvme_sys PkgConfig::isal)

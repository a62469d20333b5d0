# SPDX-License-Identifier: Apache-2.0
# NVMe/TCP with TLS: the keys in the kernel's keyring, and the state of tlshd.
pkg_check_modules(keyutils REQUIRED IMPORTED_TARGET libkeyutils)
dnvme_add_component(sys_tls
    USES keys sys_os
    LIBRARIES PkgConfig::keyutils)

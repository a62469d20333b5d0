# SPDX-License-Identifier: Apache-2.0
# The I/O counters of the volumes, the metrics, and the endpoint that Prometheus scrapes. Nothing
# here may use the state thread.
pkg_check_modules(prometheus REQUIRED IMPORTED_TARGET prometheus-cpp-pull)
dnvme_add_component(daemon_monitoring
    USES daemon_agent sys_dm
    LIBRARIES PkgConfig::prometheus)

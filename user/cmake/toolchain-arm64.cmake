# SPDX-License-Identifier: Apache-2.0
# Cross-compiles for arm64 on Debian: see tools/testing/cross-arm64. The libraries are installed for
# arm64 through multiarch, and protoc and its gRPC plugin for the build machine.

set(CMAKE_SYSTEM_NAME Linux)
set(CMAKE_SYSTEM_PROCESSOR aarch64)
set(CMAKE_C_COMPILER aarch64-linux-gnu-gcc)
set(CMAKE_CXX_COMPILER aarch64-linux-gnu-g++)
set(PKG_CONFIG_EXECUTABLE aarch64-linux-gnu-pkg-config CACHE FILEPATH "pkg-config for arm64")

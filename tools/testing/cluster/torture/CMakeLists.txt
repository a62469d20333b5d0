# SPDX-License-Identifier: Apache-2.0
# dnvme-torture: a load with a history, and the checker of what it read.
find_package(CLI11 REQUIRED)
find_package(nlohmann_json REQUIRED)
pkg_check_modules(uring REQUIRED IMPORTED_TARGET liburing)

# Pure: no file, no device, no clock.
add_library(dnvme_torture_checker STATIC block_choice.cpp checker.cpp history.cpp
            parse_history.cpp report.cpp stamp.cpp)
dnvme_setup(dnvme_torture_checker)
target_link_libraries(dnvme_torture_checker PUBLIC dnvme_base nlohmann_json::nlohmann_json)
target_include_directories(dnvme_torture_checker PUBLIC ${CMAKE_CURRENT_SOURCE_DIR}/..)

add_executable(dnvme-torture device.cpp history_file.cpp load.cpp main.cpp verify.cpp)
dnvme_setup(dnvme-torture)
target_link_libraries(dnvme-torture PRIVATE dnvme_torture_checker CLI11::CLI11
                      PkgConfig::uring)

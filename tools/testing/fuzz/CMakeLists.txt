# SPDX-License-Identifier: Apache-2.0
# libFuzzer targets for the parsers of untrusted bytes. They need clang and DNVME_SANITIZE=fuzzer.
# See README.md.

add_library(dnvme_fuzz OBJECT driver.cpp example_cluster.cpp mutator.cpp)
dnvme_setup(dnvme_fuzz)
dnvme_share_pch(dnvme_fuzz dnvme_pch)
target_include_directories(dnvme_fuzz PUBLIC ${CMAKE_CURRENT_SOURCE_DIR} ../unit/dnvmed/discovery)
target_link_libraries(dnvme_fuzz PUBLIC dnvme_daemon dnvme_stream)
target_link_options(dnvme_fuzz INTERFACE -fsanitize=fuzzer)

add_custom_target(fuzzers)
file(GLOB sources CONFIGURE_DEPENDS targets/*.cpp)
foreach(source IN LISTS sources)
    cmake_path(GET source STEM name)
    dnvme_add_program(fuzz-${name} SOURCES ${source} DEPS dnvme_fuzz)
    # Keeps checks/clang-tidy from reading all targets as one file.
    target_compile_definitions(fuzz-${name} PRIVATE DNVME_FUZZ_TARGET=${name})
    add_dependencies(fuzzers fuzz-${name})
endforeach()

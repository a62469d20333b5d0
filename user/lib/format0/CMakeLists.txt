# SPDX-License-Identifier: Apache-2.0
# Converts backups of format 0, which commit 2296b896 wrote, to format 1.
set(generated ${CMAKE_CURRENT_BINARY_DIR}/generated)
file(MAKE_DIRECTORY ${generated})
add_custom_command(
    OUTPUT ${generated}/format0/records.pb.cc ${generated}/format0/records.pb.h
    COMMAND protobuf::protoc -I ${PROJECT_SOURCE_DIR}/lib --cpp_out=${generated}
            ${CMAKE_CURRENT_SOURCE_DIR}/records.proto
    DEPENDS records.proto
    COMMENT "Generating format0/records.pb")
add_library(dnvme_format0_records STATIC
    ${generated}/format0/records.pb.cc ${generated}/format0/records.pb.h)
target_compile_options(dnvme_format0_records PRIVATE -w)
target_include_directories(dnvme_format0_records SYSTEM PUBLIC ${generated})
target_link_libraries(dnvme_format0_records PUBLIC dnvme_rpc)

dnvme_add_component(format0
    USES plan_layers store
    LIBRARIES dnvme_format0_records)

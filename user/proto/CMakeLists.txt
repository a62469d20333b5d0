# SPDX-License-Identifier: Apache-2.0
# C++ from the .proto files: dnvme_records for messages alone (records and backups of them),
# dnvme_proto for the API with gRPC, dnvme_etcd and dnvme_csi_proto for what we use of the
# protocols of etcd and CSI.

set(protos ${CMAKE_CURRENT_SOURCE_DIR})
set(generated ${CMAKE_CURRENT_BINARY_DIR}/generated)
file(MAKE_DIRECTORY ${generated})

function(generate_messages proto)
    add_custom_command(
        OUTPUT ${generated}/${proto}.pb.cc ${generated}/${proto}.pb.h
        COMMAND protobuf::protoc -I ${protos} --cpp_out=${generated} ${protos}/${proto}.proto
        DEPENDS ${protos}/${proto}.proto
        COMMENT "Generating ${proto}.pb")
endfunction()

function(generate_services proto)
    add_custom_command(
        OUTPUT ${generated}/${proto}.grpc.pb.cc ${generated}/${proto}.grpc.pb.h
        COMMAND protobuf::protoc -I ${protos} --grpc_out=${generated}
                --plugin=protoc-gen-grpc=$<TARGET_FILE:gRPC::grpc_cpp_plugin>
                ${protos}/${proto}.proto
        DEPENDS ${protos}/${proto}.proto
        COMMENT "Generating ${proto}.grpc.pb")
endfunction()

generate_messages(dnvme/v1/types)
generate_messages(dnvme/v1/objects)
generate_messages(dnvme/v1/records)
generate_messages(dnvme/v1/backup)
generate_messages(dnvme/v1/status)
generate_messages(dnvme/v1/keys)
generate_messages(dnvme/v1/api)
generate_messages(dnvme/v1/transfer)
generate_messages(dnvme/v1/relay)
generate_messages(dnvme/v1/requests)
generate_messages(dnvme/v1/spec)
generate_messages(dnvme/v1/tasks)
generate_messages(dnvme/v1/errors)
generate_services(dnvme/v1/api)
generate_services(dnvme/v1/transfer)
generate_messages(dnvme/v1/access)
generate_services(dnvme/v1/access)
generate_messages(dnvme/v1/membership)
generate_messages(dnvme/v1/monitoring)
generate_services(dnvme/v1/monitoring)
generate_messages(dnvme/v1/migration)
generate_services(dnvme/v1/migration)
generate_messages(etcd/cluster)
generate_services(etcd/cluster)
generate_messages(etcd/rpc)
generate_services(etcd/rpc)
generate_messages(csi/csi)
generate_services(csi/csi)

# Generated code is compiled without our warning options.
add_library(dnvme_records STATIC
    ${generated}/dnvme/v1/types.pb.cc ${generated}/dnvme/v1/types.pb.h
    ${generated}/dnvme/v1/records.pb.cc ${generated}/dnvme/v1/records.pb.h
    ${generated}/dnvme/v1/backup.pb.cc ${generated}/dnvme/v1/backup.pb.h
    ${generated}/dnvme/v1/keys.pb.cc ${generated}/dnvme/v1/keys.pb.h
    ${generated}/dnvme/v1/status.pb.cc ${generated}/dnvme/v1/status.pb.h)
target_compile_options(dnvme_records PRIVATE -w)
target_include_directories(dnvme_records SYSTEM PUBLIC ${generated})
target_link_libraries(dnvme_records PUBLIC dnvme_rpc)

add_library(dnvme_proto STATIC
    ${generated}/dnvme/v1/objects.pb.cc ${generated}/dnvme/v1/objects.pb.h
    ${generated}/dnvme/v1/api.pb.cc ${generated}/dnvme/v1/api.pb.h
    ${generated}/dnvme/v1/api.grpc.pb.cc ${generated}/dnvme/v1/api.grpc.pb.h
    ${generated}/dnvme/v1/transfer.pb.cc ${generated}/dnvme/v1/transfer.pb.h
    ${generated}/dnvme/v1/transfer.grpc.pb.cc ${generated}/dnvme/v1/transfer.grpc.pb.h
    ${generated}/dnvme/v1/access.pb.cc ${generated}/dnvme/v1/access.pb.h
    ${generated}/dnvme/v1/access.grpc.pb.cc ${generated}/dnvme/v1/access.grpc.pb.h
    ${generated}/dnvme/v1/membership.pb.cc ${generated}/dnvme/v1/membership.pb.h
    ${generated}/dnvme/v1/monitoring.pb.cc ${generated}/dnvme/v1/monitoring.pb.h
    ${generated}/dnvme/v1/monitoring.grpc.pb.cc ${generated}/dnvme/v1/monitoring.grpc.pb.h
    ${generated}/dnvme/v1/migration.pb.cc ${generated}/dnvme/v1/migration.pb.h
    ${generated}/dnvme/v1/migration.grpc.pb.cc ${generated}/dnvme/v1/migration.grpc.pb.h
    ${generated}/dnvme/v1/errors.pb.cc ${generated}/dnvme/v1/errors.pb.h
    ${generated}/dnvme/v1/requests.pb.cc ${generated}/dnvme/v1/requests.pb.h
    ${generated}/dnvme/v1/spec.pb.cc ${generated}/dnvme/v1/spec.pb.h
    ${generated}/dnvme/v1/tasks.pb.cc ${generated}/dnvme/v1/tasks.pb.h
    ${generated}/dnvme/v1/relay.pb.cc ${generated}/dnvme/v1/relay.pb.h)
target_compile_options(dnvme_proto PRIVATE -w)
target_link_libraries(dnvme_proto PUBLIC dnvme_records)

add_library(dnvme_etcd STATIC
    ${generated}/etcd/cluster.pb.cc ${generated}/etcd/cluster.pb.h
    ${generated}/etcd/cluster.grpc.pb.cc ${generated}/etcd/cluster.grpc.pb.h
    ${generated}/etcd/rpc.pb.cc ${generated}/etcd/rpc.pb.h
    ${generated}/etcd/rpc.grpc.pb.cc ${generated}/etcd/rpc.grpc.pb.h)
target_compile_options(dnvme_etcd PRIVATE -w)
target_include_directories(dnvme_etcd SYSTEM PUBLIC ${generated})
target_link_libraries(dnvme_etcd PUBLIC dnvme_rpc)

add_library(dnvme_csi_proto STATIC
    ${generated}/csi/csi.pb.cc ${generated}/csi/csi.pb.h
    ${generated}/csi/csi.grpc.pb.cc ${generated}/csi/csi.grpc.pb.h)
target_compile_options(dnvme_csi_proto PRIVATE -w)
target_include_directories(dnvme_csi_proto SYSTEM PUBLIC ${generated})
target_link_libraries(dnvme_csi_proto PUBLIC dnvme_rpc)

dnvme_add_pch(dnvme_pch DEPS dnvme_records fmt::fmt
    HEADERS <algorithm> <cstdint> <functional> <map> <memory> <optional> <set> <string>
            <string_view> <utility> <variant> <vector> <tl/expected.hpp> <fmt/format.h>
            <dnvme/v1/records.pb.h>)

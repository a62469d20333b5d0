# SPDX-License-Identifier: Apache-2.0
# The command line: base and the API, nothing else of ours.
find_package(CLI11 REQUIRED)
find_package(nlohmann_json REQUIRED)
# Its pkg-config file asks for json-c, which only a static link needs.
find_library(DNVME_LIBNVME nvme REQUIRED)

set(dependencies dnvme_base dnvme_proto CLI11::CLI11 nlohmann_json::nlohmann_json
                 ${DNVME_LIBNVME})

# These headers stand behind nearly every file here, and take longer to read than all of ours.
dnvme_add_pch(dnvmectl_pch DEPS ${dependencies}
    HEADERS <map> <memory> <string> <vector> <fmt/format.h> <fmt/ranges.h> <CLI/App.hpp>
            <dnvme/v1/api.grpc.pb.h>)

add_library(dnvmectl_core STATIC
    arguments.cpp client.cpp command_line.cpp connections.cpp exit_code.cpp format_json.cpp
    format_table.cpp formatter.cpp head_settings.cpp host_connect.cpp initiator.cpp json.cpp
    metrics.cpp progress.cpp run.cpp session.cpp streams.cpp table.cpp text.cpp timeline.cpp
    usage.cpp verb_cluster_backup.cpp verb_cluster_migrate_store.cpp verb_cluster_restore.cpp
    verb_cluster_show.cpp verb_delete.cpp verb_disk_create.cpp verb_disk_replace.cpp verb_events.cpp
    verb_failover_list.cpp verb_failover_show.cpp verb_head_create.cpp verb_head_set.cpp
    verb_host_connect.cpp verb_host_create.cpp verb_info.cpp verb_job_list.cpp verb_list.cpp
    verb_metrics.cpp verb_node_create.cpp verb_node_fill.cpp verb_node_leave.cpp
    verb_path_activate.cpp verb_path_create.cpp
    verb_path_delete.cpp verb_path_list.cpp verb_path_set.cpp verb_path_show.cpp verb_set_labels.cpp
    verb_show.cpp verb_status.cpp verb_volume_activate.cpp verb_volume_attach.cpp
    verb_volume_create.cpp verb_volume_detach.cpp verb_volume_rename.cpp verb_volume_resize.cpp
    verb_volume_scrub.cpp verb_volume_set.cpp verdict.cpp words.cpp
    verb_node_set.cpp)
dnvme_setup(dnvmectl_core)
target_link_libraries(dnvmectl_core PUBLIC ${dependencies})
dnvme_share_pch(dnvmectl_core dnvmectl_pch)
# Found as "dnvmectl/x.h".
target_include_directories(dnvmectl_core PUBLIC ${PROJECT_SOURCE_DIR})

dnvme_add_program(dnvmectl SOURCES main.cpp DEPS dnvmectl_core)
# Started for every command: a place of its own in memory would cost it a third of its time.
target_link_options(dnvmectl PRIVATE -no-pie)

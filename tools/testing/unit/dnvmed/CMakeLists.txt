# SPDX-License-Identifier: Apache-2.0
dnvme_add_test(dnvmed_test
    SOURCES activations_test.cpp archive_test.cpp clocks_test.cpp cluster_test.cpp config_test.cpp controllers_test.cpp
            death_of_one_test.cpp death_test.cpp departure_test.cpp drain_test.cpp failover_test.cpp failure_test.cpp fill_test.cpp
            fronts_test.cpp happenings_test.cpp head_test.cpp instance_lock_test.cpp isolation_test.cpp
            leave_test.cpp limits_test.cpp machine.cpp
            member_test.cpp member_watch_test.cpp move_test.cpp node_status_test.cpp nodes.cpp
            offline_test.cpp old_copies_test.cpp parity_test.cpp
            open_store_test.cpp openings_test.cpp operations_test.cpp others_test.cpp
            owner_choice_disks_test.cpp owner_choice_links_test.cpp owner_choice_test.cpp
            owner_test.cpp parts_test.cpp placed_test.cpp portals_test.cpp rebuild_rate_test.cpp relay_test.cpp remote_test.cpp
            rename_test.cpp replace_test.cpp resize_test.cpp rival_test.cpp roll_call_test.cpp
            rules_test.cpp sectors_test.cpp service_test.cpp silence_test.cpp site_test.cpp
            spread_test.cpp standbys_test.cpp store_actions_test.cpp store_health_test.cpp
            store_watch_test.cpp stuck_owner_test.cpp thin_test.cpp trouble_test.cpp two_sides_test.cpp view_test.cpp
            auto_rebuild_test.cpp defaults_test.cpp failover_clock_test.cpp health_checks_test.cpp
            missing_module_test.cpp
            scrub_test.cpp
            ../store/etcd_server.cpp
            busy_ports_test.cpp node_identity_test.cpp node_portals_test.cpp
    DEPS dnvme_daemon)
target_include_directories(dnvmed_test PRIVATE ../store ../../cluster/daemons)
add_test(NAME dnvme_lvm_filter COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/lvm_filter_test.py)

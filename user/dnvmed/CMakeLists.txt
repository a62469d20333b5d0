# SPDX-License-Identifier: Apache-2.0
find_package(CLI11 REQUIRED)
pkg_check_modules(udev REQUIRED IMPORTED_TARGET libudev)
pkg_check_modules(systemd REQUIRED IMPORTED_TARGET libsystemd)
pkg_check_modules(tomlplusplus REQUIRED IMPORTED_TARGET tomlplusplus)

# All but main(), for the tests.
dnvme_add_library(dnvme_daemon
    SOURCES activations.cpp agent.cpp agent_apply.cpp archive.cpp backoff.cpp clocks.cpp
            cluster_status.cpp concerns.cpp config.cpp coordinator.cpp daemon.cpp departure.cpp device_watch.cpp
            dm_watch.cpp drain.cpp elsewhere.cpp event_log.cpp event_sources.cpp events.cpp
            failover.cpp fill.cpp found_disks.cpp front_choice.cpp happenings.cpp identity.cpp
            instance_lock.cpp inventory.cpp isolation.cpp jobs.cpp member_watch.cpp
            node_status.cpp open_store.cpp
            openings.cpp options.cpp owner_choice.cpp owners.cpp planned_move.cpp presence.cpp
            rebuilds.cpp relay.cpp relayed.cpp roll_call.cpp service.cpp service_cluster.cpp
            silence.cpp stall_watch.cpp standby_choice.cpp start.cpp state_thread.cpp status_code.cpp
            store_actions.cpp store_health.cpp store_watch.cpp stuck_owner.cpp view.cpp volume_health.cpp
            watchdog.cpp
            auto_rebuild.cpp detach_guard.cpp failover_clock.cpp health_checks.cpp host_paths.cpp
            memory_protection.cpp
            operations/afterwards.cpp operations/controllers.cpp operations/disk.cpp
            operations/disk_checks.cpp operations/disk_replace.cpp operations/edit.cpp
            operations/head.cpp operations/head_set.cpp operations/heads.cpp operations/host.cpp
            operations/labels.cpp operations/maintenance.cpp operations/node.cpp
            operations/node_drain.cpp operations/node_fill.cpp operations/others.cpp operations/runner.cpp
            operations/spread_design.cpp operations/standbys.cpp operations/volume.cpp
            operations/volume_activate.cpp
            operations/volume_design.cpp operations/volume_rename.cpp operations/volume_resize.cpp
            operations/volume_set.cpp operations/volumes.cpp operations/waiting.cpp
            operations/volume_scrub.cpp scrub_report.cpp scrubber.cpp
            identity_check.cpp node_name.cpp operations/node_portals.cpp operations/node_set.cpp
    DEPS dnvme_scrub dnvme_store dnvme_sys dnvme_plan dnvme_proto CLI11::CLI11 PkgConfig::systemd
         PkgConfig::tomlplusplus PkgConfig::udev)
target_include_directories(dnvme_daemon PUBLIC ${CMAKE_CURRENT_SOURCE_DIR})

dnvme_add_program(dnvmed SOURCES main.cpp DEPS dnvme_daemon)
# A plan is thousands of small strings: with the C library's allocator they take a quarter of
# dnvmed's own time. Sanitizers bring their own.
if(NOT DNVME_SANITIZE)
    find_library(DNVME_MIMALLOC mimalloc REQUIRED)
    target_link_libraries(dnvmed PRIVATE ${DNVME_MIMALLOC})
endif()

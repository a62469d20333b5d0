# SPDX-License-Identifier: Apache-2.0
pkg_check_modules(devmapper REQUIRED IMPORTED_TARGET devmapper)
pkg_check_modules(kmod REQUIRED IMPORTED_TARGET libkmod)
pkg_check_modules(blkid REQUIRED IMPORTED_TARGET blkid)
pkg_check_modules(mnl REQUIRED IMPORTED_TARGET libmnl)
find_package(ZLIB REQUIRED)

dnvme_add_library(dnvme_sys
    SOURCES addresses.cpp aside.cpp block_users.cpp command_device.cpp config_fs.cpp disk_label.cpp
            disks.cpp dm_client.cpp dm_control.cpp dm_events.cpp dm_names.cpp dm_refs.cpp
            dm_task.cpp dm_text.cpp executor.cpp executor_arrays.cpp executor_gates.cpp
            executor_halt.cpp executor_probe.cpp fence_all.cpp head_configfs.cpp initiator.cpp
            hosts_device.cpp
            kernel_log.cpp knock.cpp modules.cpp nvmet_configfs.cpp nvmet_probe.cpp orphans.cpp
            peers.cpp raid_failures.cpp raid_superblock.cpp
            refused.cpp run_beside.cpp settling.cpp signatures.cpp sim.cpp
            sim_disks.cpp sim_gates.cpp sim_heads.cpp sim_remotes.cpp sim_rules.cpp slow_steps.cpp
            stalls.cpp text_file.cpp zero.cpp
    DEPS dnvme_plan dnvme_uapi PkgConfig::devmapper PkgConfig::kmod PkgConfig::blkid
         PkgConfig::mnl ZLIB::ZLIB)

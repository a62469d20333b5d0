// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "dnvmectl/cli/command_line.h"

/// Functions that add commands to the command line parser.
namespace dnvme::ctl {

/// Adds all nouns, verbs and options to @p app. Parsing it fills @p line.
void build(CLI::App& app, CommandLine& line);

void add_info(CLI::App& app, CommandLine& line);
void add_status(CLI::App& app, CommandLine& line);
void add_events(CLI::App& app, CommandLine& line);
void add_top(CLI::App& app, CommandLine& line);
void add_metrics(CLI::App& app, CommandLine& line);
void add_support_bundle(CLI::App& app, CommandLine& line);

/// These add their verb to each of the nouns node, disk, volume, snapshot, host and head.
void add_list(CLI::App& app, CommandLine& line);
void add_show(CLI::App& app, CommandLine& line);
void add_delete(CLI::App& app, CommandLine& line);

void add_node_check(CLI::App& node, CommandLine& line);
void add_node_create(CLI::App& node, CommandLine& line);
void add_node_set(CLI::App& node, CommandLine& line);
void add_node_drain(CLI::App& node, CommandLine& line);
void add_node_rebalance(CLI::App& node, CommandLine& line);
void add_node_maintenance(CLI::App& node, CommandLine& line);
void add_disk_create(CLI::App& disk, CommandLine& line);
void add_disk_set(CLI::App& disk, CommandLine& line);
void add_disk_replace(CLI::App& disk, CommandLine& line);
void add_volume_create(CLI::App& volume, CommandLine& line);
void add_host_create(CLI::App& host, CommandLine& line);
void add_host_setup(CLI::App& host, CommandLine& line);
void add_host_service(CLI::App& host, CommandLine& line);
void add_host_set(CLI::App& host, CommandLine& line);
void add_host_secret(CLI::App& host, CommandLine& line);
/// Adds both connect and disconnect.
void add_host_connect(CLI::App& host, CommandLine& line);

void add_head_create(CLI::App& head, CommandLine& line);
void add_head_set(CLI::App& head, CommandLine& line);

void add_path_create(CLI::App& path, CommandLine& line);
void add_path_list(CLI::App& path, CommandLine& line);
void add_path_show(CLI::App& path, CommandLine& line);
void add_path_set(CLI::App& path, CommandLine& line);
void add_path_activate(CLI::App& path, CommandLine& line);
void add_path_delete(CLI::App& path, CommandLine& line);

void add_job_list(CLI::App& job, CommandLine& line);
void add_job_cancel(CLI::App& job, CommandLine& line);
void add_job_wait(CLI::App& job, CommandLine& line);

void add_cluster_init(CLI::App& cluster, CommandLine& line);
void add_cluster_token(CLI::App& cluster, CommandLine& line);
void add_cluster_join(CLI::App& cluster, CommandLine& line);
void add_cluster_members(CLI::App& cluster, CommandLine& line);
void add_cluster_show(CLI::App& cluster, CommandLine& line);
void add_cluster_feature_level(CLI::App& cluster, CommandLine& line);
void add_cluster_rotate_key(CLI::App& cluster, CommandLine& line);
void add_cluster_rotate_ca(CLI::App& cluster, CommandLine& line);
void add_cluster_backup(CLI::App& cluster, CommandLine& line);
void add_cluster_restore(CLI::App& cluster, CommandLine& line);
/// Adds `scan` and `recover`.
void add_cluster_recover(CLI::App& cluster, CommandLine& line);
void add_cluster_migrate_store(CLI::App& cluster, CommandLine& line);

void add_credential_create(CLI::App& credential, CommandLine& line);
void add_credential_list(CLI::App& credential, CommandLine& line);
void add_credential_revoke(CLI::App& credential, CommandLine& line);

void add_failover_list(CLI::App& failover, CommandLine& line);
void add_failover_show(CLI::App& failover, CommandLine& line);

void add_volume_attach(CLI::App& volume, CommandLine& line);
void add_volume_detach(CLI::App& volume, CommandLine& line);
void add_volume_activate(CLI::App& volume, CommandLine& line);
void add_leg_activate(CLI::App& leg, CommandLine& line);
void add_volume_set(CLI::App& volume, CommandLine& line);
void add_volume_rename(CLI::App& volume, CommandLine& line);
void add_volume_resize(CLI::App& volume, CommandLine& line);
void add_volume_scrub(CLI::App& volume, CommandLine& line);
void add_volume_repair(CLI::App& volume, CommandLine& line);
void add_volume_check_pool(CLI::App& volume, CommandLine& line);
void add_volume_revert(CLI::App& volume, CommandLine& line);
void add_migration_start(CLI::App& migration, CommandLine& line);
void add_migration_queries(CLI::App& migration, CommandLine& line);
void add_migration_decisions(CLI::App& migration, CommandLine& line);
void add_volume_import(CLI::App& volume, CommandLine& line);
void add_volume_export(CLI::App& volume, CommandLine& line);
void add_volume_flatten(CLI::App& volume, CommandLine& line);

void add_snapshot_create(CLI::App& snapshot, CommandLine& line);
void add_snapshot_export(CLI::App& snapshot, CommandLine& line);
void add_snapshot_import(CLI::App& snapshot, CommandLine& line);

}  // namespace dnvme::ctl

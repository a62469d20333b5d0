# SPDX-License-Identifier: Apache-2.0
# Sample configuration for dnvme-etcd.service. See `etcd --help` for the settings.
# Three etcd members tolerate the loss of one, and five tolerate the loss of two.

# The name of this member, and the addresses at which its peers and the dnvmed daemons reach it.
name: n1
listen-peer-urls: http://192.0.2.10:2380
initial-advertise-peer-urls: http://192.0.2.10:2380
listen-client-urls: http://192.0.2.10:2379
advertise-client-urls: http://192.0.2.10:2379

# These settings must be the same on all members.
initial-cluster: n1=http://192.0.2.10:2380,n2=http://192.0.2.11:2380,n3=http://192.0.2.12:2380
initial-cluster-token: dnvme
initial-cluster-state: new

data-dir: /var/lib/dnvme-etcd
# dnvme does not compact the history itself. It stores little data.
auto-compaction-mode: periodic
auto-compaction-retention: 1h
# Renaming the largest volumes needs more than the default of 128 operations per transaction.
max-txn-ops: 256

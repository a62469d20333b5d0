# SPDX-License-Identifier: Apache-2.0
# etcd for dnvme on this node, as dnvme-etcd.service starts it. Three nodes survive the loss of one,
# five the loss of two. Everything here is described by `etcd --help`.

# This node, and under which addresses the others and every dnvmed reach it.
name: n1
listen-peer-urls: http://192.0.2.10:2380
initial-advertise-peer-urls: http://192.0.2.10:2380
listen-client-urls: http://192.0.2.10:2379
advertise-client-urls: http://192.0.2.10:2379

# The same on all nodes.
initial-cluster: n1=http://192.0.2.10:2380,n2=http://192.0.2.11:2380,n3=http://192.0.2.12:2380
initial-cluster-token: dnvme
initial-cluster-state: new

data-dir: /var/lib/dnvme-etcd
# dnvme does not compact. What it keeps is small.
auto-compaction-mode: periodic
auto-compaction-retention: 1h
# The widest volumes are renamed with more operations than the usual 128.
max-txn-ops: 256

# SPDX-License-Identifier: Apache-2.0
#
# Alert rules for Prometheus. They expect one scrape job for each cluster, whose name begins with
# "dnvme". Two nodes may report the metrics of the cluster during a change of the leader, so the
# rules take the maximum.
groups:
  - name: dnvme
    rules:
      - alert: DnvmeHealthError
        expr: max by (job, code, noun, name) (dnvme_problems{severity="error"}) > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.code }}: {{ $labels.noun }} {{ $labels.name }}"
          description: Run 'dnvmectl status' for the cause and the remedy.

      - alert: DnvmeHealthWarning
        expr: max by (job, code, noun, name) (dnvme_problems{severity="warning"}) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.code }}: {{ $labels.noun }} {{ $labels.name }}"
          description: Run 'dnvmectl status' for the cause and the remedy.

      - alert: DnvmeIoHeld
        expr: sum by (job, volume) (dnvme_volume_held_requests) > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: Volume {{ $labels.volume }} has held I/O for a minute.
          description: Run 'dnvmectl status' to see what the volume is waiting for.

      - alert: DnvmeHighLatency
        expr: |
          sum by (job, volume) (rate(dnvme_volume_io_time_seconds_total{operation!="discard"}[5m]))
            / (sum by (job, volume) (rate(dnvme_volume_io_requests_total{operation!="discard"}[5m])) > 1)
            > 0.1
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: The mean latency of volume {{ $labels.volume }} is above 100 ms.
          description: Check 'dnvmectl top', 'dnvmectl job list', the disks and the network.

      - alert: DnvmeDiskSpaceLow
        expr: max by (job, disk) (dnvme_disk_free_bytes / dnvme_disk_size_bytes) < 0.1
        for: 15m
        labels:
          severity: info
        annotations:
          summary: Less than 10% of disk {{ $labels.disk }} is unallocated.
          description: Add disks before new volumes, snapshots or rebuilds need the space.

      - alert: DnvmeRebuildStalled
        expr: |
          max by (job, name) (dnvme_job_progress_ratio{kind=~"rebuild|resync"})
            == max by (job, name) (dnvme_job_progress_ratio{kind=~"rebuild|resync"} offset 2h)
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: The rebuild of volume {{ $labels.name }} has made no progress for two hours.
          description: Check 'dnvmectl job list' and the rebuild rate of the volume.

      - alert: DnvmeSlowFailover
        expr: |
          max by (job, volume) (dnvme_volume_failover_seconds{step="served"}) > 30
            and time() - max by (job, volume) (dnvme_volume_failover_timestamp_seconds) < 3600
        labels:
          severity: warning
        annotations:
          summary: The failover of volume {{ $labels.volume }} took more than 30 seconds.
          description: Run 'dnvmectl failover show' to find the slow step.

      - alert: DnvmeFrequentFailovers
        expr: changes(max by (job, volume) (dnvme_volume_failover_timestamp_seconds)[1h:1m]) > 3
        labels:
          severity: warning
        annotations:
          summary: Volume {{ $labels.volume }} has changed its owner more than 3 times in an hour.
          description: Run 'dnvmectl failover list' for the causes.

      - alert: DnvmeDaemonDown
        expr: up{job=~"dnvme.*"} == 0
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: Prometheus cannot scrape dnvmed at {{ $labels.instance }}.
          description: Check 'systemctl status dnvmed' on that node, and metrics.listen.

      - alert: DnvmeDaemonStuck
        expr: time() - dnvme_observation_timestamp_seconds > 180
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: dnvmed has not examined node {{ $labels.node }} for minutes.
          description: Its other metrics may be out of date. Check its log, its disks and its clock.

      - alert: DnvmeClusterMetricsMissing
        expr: count by (job) (dnvme_store_reachable == 1) unless count by (job) (dnvme_node_online)
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: No node reports the health of the cluster.
          description: Only the leader reports it. Add every node to the scrape job.

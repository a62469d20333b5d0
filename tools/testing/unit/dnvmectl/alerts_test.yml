# SPDX-License-Identifier: Apache-2.0
# For `promtool test rules`. Each rule has a case in which it fires and a similar one in which it
# does not.
rule_files:
  - ../../../../dist/monitoring/alerts.yml
evaluation_interval: 1m

tests:
  - name: health
    interval: 1m
    input_series:
      - series: dnvme_problems{job="dnvme",instance="a",code="VOLUME_DOWN",severity="error",noun="volume",name="v1"}
        values: 1x10
      - series: dnvme_problems{job="dnvme",instance="b",code="VOLUME_DOWN",severity="error",noun="volume",name="v1"}
        values: 1x10
      - series: dnvme_problems{job="dnvme",code="DISK_DOWN",severity="warning",noun="disk",name="d1"}
        values: 1x10
      - series: dnvme_problems{job="dnvme",code="NODE_DRAINING",severity="notice",noun="node",name="n1"}
        values: 1x10
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 2m
        exp_samples:
          - {labels: '{alertname="DnvmeHealthError"}', value: 1}
    alert_rule_test:
      - alertname: DnvmeHealthWarning
        eval_time: 6m
        exp_alerts:
          - exp_labels: {job: dnvme, severity: warning, code: DISK_DOWN, noun: disk, name: d1}
            exp_annotations:
              summary: "DISK_DOWN: disk d1"
              description: Run 'dnvmectl status' for the cause and the remedy.

  - name: I/O
    interval: 1m
    input_series:
      - {series: 'dnvme_volume_held_requests{job="dnvme",volume="held"}', values: 4x20}
      - {series: 'dnvme_volume_held_requests{job="dnvme",volume="brief"}', values: 0x19 4}
      - {series: 'dnvme_volume_io_requests_total{job="dnvme",volume="slow",operation="write"}', values: 0+600x20}
      - {series: 'dnvme_volume_io_time_seconds_total{job="dnvme",volume="slow",operation="write"}', values: 0+120x20}
      - {series: 'dnvme_volume_io_requests_total{job="dnvme",volume="fast",operation="write"}', values: 0+600x20}
      - {series: 'dnvme_volume_io_time_seconds_total{job="dnvme",volume="fast",operation="write"}', values: 0+6x20}
      - {series: 'dnvme_volume_io_requests_total{job="dnvme",volume="idle",operation="write"}', values: 0+1x20}
      - {series: 'dnvme_volume_io_time_seconds_total{job="dnvme",volume="idle",operation="write"}', values: 0+1x20}
    promql_expr_test:
      - expr: count by (alertname, volume) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="DnvmeIoHeld",volume="held"}', value: 1}
          - {labels: '{alertname="DnvmeHighLatency",volume="slow"}', value: 1}

  - name: space and rebuilds
    interval: 1m
    input_series:
      - {series: 'dnvme_disk_size_bytes{job="dnvme",disk="full"}', values: 100x140}
      - {series: 'dnvme_disk_free_bytes{job="dnvme",disk="full"}', values: 9x140}
      - {series: 'dnvme_disk_size_bytes{job="dnvme",disk="roomy"}', values: 100x140}
      - {series: 'dnvme_disk_free_bytes{job="dnvme",disk="roomy"}', values: 11x140}
      - {series: 'dnvme_job_progress_ratio{job="dnvme",kind="rebuild",name="stalled"}', values: 0.5x140}
      - {series: 'dnvme_job_progress_ratio{job="dnvme",kind="rebuild",name="moving"}', values: 0.5x100 0.51x40}
      - {series: 'dnvme_job_progress_ratio{job="dnvme",kind="scrub",name="paused"}', values: 0.5x140}
    promql_expr_test:
      - expr: count by (alertname, disk, name) (ALERTS{alertstate="firing"})
        eval_time: 135m
        exp_samples:
          - {labels: '{alertname="DnvmeDiskSpaceLow",disk="full"}', value: 1}
          - {labels: '{alertname="DnvmeRebuildStalled",name="stalled"}', value: 1}

  - name: failovers
    interval: 1m
    input_series:
      - {series: 'dnvme_volume_failover_seconds{job="dnvme",volume="slow",step="served"}', values: 45x70}
      - {series: 'dnvme_volume_failover_timestamp_seconds{job="dnvme",volume="slow"}', values: 1x70}
      - {series: 'dnvme_volume_failover_seconds{job="dnvme",volume="flapping",step="served"}', values: 8x70}
      - {series: 'dnvme_volume_failover_timestamp_seconds{job="dnvme",volume="flapping"}', values: 0+60x4 240x65}
    promql_expr_test:
      - expr: count by (alertname, volume) (ALERTS{alertstate="firing"})
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="DnvmeSlowFailover",volume="slow"}', value: 1}
          - {labels: '{alertname="DnvmeFrequentFailovers",volume="flapping"}', value: 1}
      - expr: ALERTS
        eval_time: 69m
        exp_samples: []

  - name: daemons
    interval: 1m
    input_series:
      - {series: 'up{job="dnvme",instance="down"}', values: 0x10}
      - {series: 'up{job="dnvme",instance="up"}', values: 1x10}
      - {series: 'up{job="other",instance="foreign"}', values: 0x10}
      - {series: 'dnvme_observation_timestamp_seconds{job="dnvme",instance="stuck"}', values: 1x10}
      - {series: 'dnvme_observation_timestamp_seconds{job="dnvme",instance="up"}', values: 0+60x10}
      - {series: 'dnvme_store_reachable{job="dnvme"}', values: 1x10}
      - {series: 'dnvme_node_online{job="dnvme"}', values: 1x10}
      - {series: 'dnvme_store_reachable{job="dnvme-west"}', values: 1x10}
    promql_expr_test:
      - expr: count by (alertname, job, instance) (ALERTS{alertstate="firing"})
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="DnvmeDaemonDown",job="dnvme",instance="down"}', value: 1}
          - {labels: '{alertname="DnvmeDaemonStuck",job="dnvme",instance="stuck"}', value: 1}
          - {labels: '{alertname="DnvmeClusterMetricsMissing",job="dnvme-west"}', value: 1}

# promtool test rules alerts_test.yml
# Each test has a sample every minute, and names all alerts that fire after twenty minutes.
rule_files: [alerts.yml]
evaluation_interval: 1m
tests:
  - name: a healthy cell just within every threshold is silent
    interval: 1m
    input_series:
      - {series: 'up{job="coord"}', values: 1+0x20}
      - {series: 'up{job="other"}', values: 0+0x20}
      - {series: 'coord_peer_alive{peer="2"}', values: 1+0x20}
      - {series: 'coord_peer_lag_slots{peer="2"}', values: 1000+0x20}
      - {series: 'coord_voters', values: 5+0x20}
      - {series: 'coord_voters_alive', values: 4+0x20}
      - {series: 'coord_voters{cell="one"}', values: 1+0x20}
      - {series: 'coord_voters_alive{cell="one"}', values: 1+0x20}
      - {series: 'coord_has_leader{instance="a"}', values: 1+0x20}
      - {series: 'coord_has_leader{instance="b"}', values: 0+0x20}
      - {series: 'coord_cell_failed', values: 0+0x20}
      - {series: 'coord_quarantined', values: 0+0x20}
      - {series: 'coord_byzantine_peer_lied{peer="1",instance="a"}', values: 1+0x20}
      - {series: 'coord_byzantine_peer_lied{peer="1",instance="a",again="1"}', values: 1+0x20}
      - {series: 'coord_byzantine_peer_lied{peer="1",instance="b"}', values: 1+0x20}
      - {series: 'coord_byzantine_peer_lied{peer="1",instance="c"}', values: 0+0x20}
      - {series: 'coord_leader_changes_total', values: 0+0x9 5+0x10}
      - {series: 'coord_write_duration_seconds_bucket{le="0.065536"}', values: 0+100x20}
      - {series: 'coord_write_duration_seconds_bucket{le="1.048576"}', values: 0+101x20}
      - {series: 'coord_write_duration_seconds_bucket{le="+Inf"}', values: 0+101x20}
      - {series: 'coord_fsync_duration_seconds_bucket{le="0.065536"}', values: 0+100x20}
      - {series: 'coord_fsync_duration_seconds_bucket{le="1.048576"}', values: 0+101x20}
      - {series: 'coord_fsync_duration_seconds_bucket{le="+Inf"}', values: 0+101x20}
      - {series: 'coord_requests_shed_total{reason="quota"}', values: 0+9x20}
      - {series: 'coord_disk_free_bytes', values: 10+0x20}
      - {series: 'coord_disk_size_bytes', values: 100+0x20}
      - {series: 'coord_disk_full', values: 0+0x20}
      - {series: 'coord_state_bytes', values: 85+0x20}
      - {series: 'coord_state_limit_bytes', values: 100+0x20}
      - {series: 'coord_quota_usage_ratio', values: 0.9+0x20}
      - {series: 'coord_connections', values: 90+0x20}
      - {series: 'coord_connections_limit', values: 100+0x20}
      - {series: 'process_open_fds{job="other"}', values: 99+0x20}
      - {series: 'process_max_fds{job="other"}', values: 100+0x20}
      - {series: 'coord_backup_failing', values: 0+0x20}
      - {series: 'coord_backup_interval_seconds', values: 60+0x20}
      - {series: 'coord_backup_last_success_timestamp_seconds', values: 0+60x20}
      - {series: 'coord_certificate_expiry_timestamp_seconds', values: 2678400+0x20}
    promql_expr_test:
      - expr: &firing count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples: []

  - name: a restart is silent
    interval: 1m
    input_series:
      - {series: 'up{job="coord"}', values: 1+0x19 0}
      - {series: 'coord_peer_alive{peer="2"}', values: 1+0x19 0}
      - {series: 'coord_has_leader', values: 1+0x19 0}
    promql_expr_test:
      - expr: *firing
        eval_time: 20m
        exp_samples: []

  - name: a server cannot be scraped
    interval: 1m
    input_series:
      - {series: 'up{job="coord",instance="a"}', values: 0+0x20}
      - {series: 'up{job="coord",instance="b"}', values: 1+0x20}
    promql_expr_test:
      - expr: *firing
        eval_time: 20m
        exp_samples: [{labels: '{alertname="CoordServerDown"}', value: 1}]

  - name: the loss of all servers of a job is critical
    interval: 1m
    input_series:
      - {series: 'up{job="coord",instance="a"}', values: 0+0x20}
      - {series: 'up{job="coord",instance="b"}', values: 0+0x20}
      - {series: 'up{job="coord-other",instance="c"}', values: 1+0x20}
    promql_expr_test:
      - expr: &critical count by (alertname) (ALERTS{alertstate="firing",severity="critical"})
        eval_time: 20m
        exp_samples: [{labels: '{alertname="CoordAllServersDown"}', value: 1}]

  - name: a cell that has failed at every running server is critical
    interval: 1m
    input_series:
      - {series: 'coord_cell_failed{cell="a",instance="a"}', values: 1+0x20}
      - {series: 'coord_cell_failed{cell="a",instance="b"}', values: 1+0x20}
    promql_expr_test:
      - expr: *critical
        eval_time: 20m
        exp_samples: [{labels: '{alertname="CoordNoLeader"}', value: 1}]

  - name: one directory that cannot be read is no cell without a leader
    interval: 1m
    input_series:
      - {series: 'coord_cell_failed{cell="#2",instance="a"}', values: 1+0x20}
      - {series: 'coord_has_leader{cell="a",instance="b"}', values: 1+0x20}
    promql_expr_test:
      - expr: *firing
        eval_time: 20m
        exp_samples: [{labels: '{alertname="CoordCellFailed"}', value: 1}]

  - name: a dead member is reported across a change of leader, and not as lagging
    interval: 1m
    input_series:
      - {series: 'coord_peer_alive{peer="2",instance="a"}', values: 0+0x19 stale}
      - {series: 'coord_peer_lag_slots{peer="2",instance="a"}', values: 5000+0x20}
      - {series: 'coord_peer_alive{peer="2",instance="b"}', values: _x20 0}
    promql_expr_test:
      - expr: *firing
        eval_time: 20m
        exp_samples: [{labels: '{alertname="CoordMemberDown"}', value: 1}]

  - name: a Byzantine cell has a liar, which is down
    interval: 1m
    input_series:
      - {series: 'coord_byzantine_peer_lied{peer="4",instance="a"}', values: 1+0x20}
      - {series: 'coord_byzantine_peer_lied{peer="4",instance="b"}', values: 1+0x20}
      - {series: 'coord_byzantine_peer_lied{peer="4",instance="c"}', values: 1+0x20}
      - {series: 'coord_byzantine_view', values: 7+0x20}
      - {series: 'coord_voters', values: 5+0x20}
      - {series: 'coord_voters_alive', values: 4+0x20}
      - {series: 'coord_failures_tolerated', values: 0+0x20}
    promql_expr_test:
      - expr: *firing
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="CoordMemberLied"}', value: 1}
          - {labels: '{alertname="CoordNoFailureTolerated"}', value: 1}

  - name: three of five voters are left
    interval: 1m
    input_series:
      - {series: 'coord_voters', values: 5+0x20}
      - {series: 'coord_voters_alive', values: 3+0x20}
      - {series: 'coord_failures_tolerated', values: 0+0x20}
    promql_expr_test:
      - expr: *firing
        eval_time: 20m
        exp_samples: [{labels: '{alertname="CoordNoFailureTolerated"}', value: 1}]

  - name: three of four voters are left
    interval: 1m
    input_series:
      - {series: 'coord_voters', values: 4+0x20}
      - {series: 'coord_voters_alive', values: 3+0x20}
      - {series: 'coord_failures_tolerated', values: 0+0x20}
    promql_expr_test:
      - expr: *firing
        eval_time: 20m
        exp_samples: [{labels: '{alertname="CoordNoFailureTolerated"}', value: 1}]

  - name: one of two cells has no leader
    interval: 1m
    input_series:
      - {series: 'coord_has_leader{cell="a"}', values: 1+0x20}
      - {series: 'coord_has_leader{cell="b"}', values: 0+0x20}
    promql_expr_test:
      - expr: *firing
        eval_time: 20m
        exp_samples: [{labels: '{alertname="CoordNoLeader"}', value: 1}]

  - name: a cell has failed
    interval: 1m
    input_series:
      - {series: 'coord_cell_failed{instance="a"}', values: 1+0x20}
      - {series: 'coord_has_leader{instance="b"}', values: 1+0x20}
    promql_expr_test:
      - expr: *firing
        eval_time: 20m
        exp_samples: [{labels: '{alertname="CoordCellFailed"}', value: 1}]

  - name: a member is quarantined
    interval: 1m
    input_series:
      - {series: 'coord_quarantined', values: 0+0x19 1}
    promql_expr_test:
      - expr: *firing
        eval_time: 20m
        exp_samples: [{labels: '{alertname="CoordStateDiffers"}', value: 1}]

  - name: the leader changes every minute
    interval: 1m
    input_series:
      - {series: 'coord_leader_changes_total', values: 0+1x20}
    promql_expr_test:
      - expr: *firing
        eval_time: 20m
        exp_samples: [{labels: '{alertname="CoordFrequentElections"}', value: 1}]

  - name: a running member stays behind
    interval: 1m
    input_series:
      - {series: 'coord_peer_alive{peer="2"}', values: 1+0x20}
      - {series: 'coord_peer_lag_slots{peer="2"}', values: 1001+0x20}
    promql_expr_test:
      - expr: *firing
        eval_time: 20m
        exp_samples: [{labels: '{alertname="CoordMemberLags"}', value: 1}]

  - name: a tenth of the writes is slow
    interval: 1m
    input_series:
      - {series: 'coord_write_duration_seconds_bucket{le="0.065536"}', values: 0+100x20}
      - {series: 'coord_write_duration_seconds_bucket{le="1.048576"}', values: 0+110x20}
      - {series: 'coord_write_duration_seconds_bucket{le="+Inf"}', values: 0+110x20}
    promql_expr_test:
      - expr: *firing
        eval_time: 20m
        exp_samples: [{labels: '{alertname="CoordSlowWrites"}', value: 1}]

  - name: a tenth of the fsyncs is slow
    interval: 1m
    input_series:
      - {series: 'coord_fsync_duration_seconds_bucket{le="0.065536"}', values: 0+100x20}
      - {series: 'coord_fsync_duration_seconds_bucket{le="1.048576"}', values: 0+110x20}
      - {series: 'coord_fsync_duration_seconds_bucket{le="+Inf"}', values: 0+110x20}
    promql_expr_test:
      - expr: *firing
        eval_time: 20m
        exp_samples: [{labels: '{alertname="CoordSlowDisk"}', value: 1}]

  - name: a starved leader measures long commits and round trips, but only its CPU is blamed
    interval: 1m
    input_series:
      - {series: 'coord_is_leader{instance="a",cell="c"}', values: 1+0x20}
      - {series: 'coord_member_id{instance="a",cell="c"}', values: 7+0x20}
      - {series: 'coord_member_priority{instance="a",cell="c"}', values: 0+0x20}
      - {series: 'coord_quorum_round_trip_seconds{instance="a",cell="c"}', values: 0.095+0x20}
      - {series: 'coord_cpu_wait_seconds_bucket{instance="a",le="0.131072"}', values: 0+100x20}
      - {series: 'coord_cpu_wait_seconds_bucket{instance="a",le="+Inf"}', values: 0+100x20}
      - {series: 'coord_is_leader{instance="b",cell="c"}', values: 0+0x20}
      - {series: 'coord_ready{instance="b",cell="c"}', values: 1+0x20}
      - {series: 'coord_member_priority{instance="b",cell="c"}', values: 0+0x20}
      - {series: 'coord_quorum_round_trip_seconds{instance="b",cell="c"}', values: 0.001+0x20}
      - {series: 'coord_cpu_wait_seconds_bucket{instance="b",le="0.002048"}', values: 0+100x20}
      - {series: 'coord_cpu_wait_seconds_bucket{instance="b",le="+Inf"}', values: 0+100x20}
      - {series: 'coord_fsync_duration_seconds_bucket{instance="a",cell="c",le="0.262144"}', values: 0+100x20}
      - {series: 'coord_fsync_duration_seconds_bucket{instance="a",cell="c",le="+Inf"}', values: 0+100x20}
    promql_expr_test:
      - expr: *firing
        eval_time: 20m
        exp_samples: [{labels: '{alertname="CoordLeaderStarved"}', value: 1}]
    alert_rule_test:
      - alertname: CoordLeaderStarved
        eval_time: 20m
        exp_alerts:
          - exp_labels: {severity: warning, instance: a, cell: c}
            exp_annotations:
              summary: "Member 7 at a leads cell c, but is short of CPU time."
              description: "Move the leadership with 'coordctl step-down', and give that server more CPU time."
              runbook_url: docs/operating.md#the-leader-is-slow

  - name: all members are equally short of CPU time
    interval: 1m
    input_series:
      - {series: 'coord_is_leader{instance="a",cell="c"}', values: 1+0x20}
      - {series: 'coord_member_id{instance="a",cell="c"}', values: 7+0x20}
      - {series: 'coord_cpu_wait_seconds_bucket{instance="a",le="0.131072"}', values: 0+100x20}
      - {series: 'coord_cpu_wait_seconds_bucket{instance="a",le="+Inf"}', values: 0+100x20}
      - {series: 'coord_is_leader{instance="b",cell="c"}', values: 0+0x20}
      - {series: 'coord_cpu_wait_seconds_bucket{instance="b",le="0.131072"}', values: 0+100x20}
      - {series: 'coord_cpu_wait_seconds_bucket{instance="b",le="+Inf"}', values: 0+100x20}
      - {series: 'coord_fsync_duration_seconds_bucket{instance="a",cell="c",le="0.262144"}', values: 0+100x20}
      - {series: 'coord_fsync_duration_seconds_bucket{instance="a",cell="c",le="+Inf"}', values: 0+100x20}
    promql_expr_test:
      - expr: *firing
        eval_time: 20m
        exp_samples: []

  - name: a disk is slower than the waits for a processor explain
    interval: 1m
    input_series:
      - {series: 'coord_is_leader{instance="a",cell="c"}', values: 1+0x20}
      - {series: 'coord_member_id{instance="a",cell="c"}', values: 7+0x20}
      - {series: 'coord_cpu_wait_seconds_bucket{instance="a",le="0.131072"}', values: 0+100x20}
      - {series: 'coord_cpu_wait_seconds_bucket{instance="a",le="+Inf"}', values: 0+100x20}
      - {series: 'coord_is_leader{instance="b",cell="c"}', values: 0+0x20}
      - {series: 'coord_cpu_wait_seconds_bucket{instance="b",le="0.131072"}', values: 0+100x20}
      - {series: 'coord_cpu_wait_seconds_bucket{instance="b",le="+Inf"}', values: 0+100x20}
      - {series: 'coord_fsync_duration_seconds_bucket{instance="a",cell="c",le="2.097152"}', values: 0+100x20}
      - {series: 'coord_fsync_duration_seconds_bucket{instance="a",cell="c",le="+Inf"}', values: 0+100x20}
    promql_expr_test:
      - expr: *firing
        eval_time: 20m
        exp_samples: [{labels: '{alertname="CoordSlowDisk"}', value: 1}]

  - name: the leader's route is long
    interval: 1m
    input_series:
      - {series: 'coord_is_leader{instance="a",cell="c"}', values: 1+0x20}
      - {series: 'coord_member_id{instance="a",cell="c"}', values: 7+0x20}
      - {series: 'coord_member_priority{instance="a",cell="c"}', values: 0+0x20}
      - {series: 'coord_quorum_round_trip_seconds{instance="a",cell="c"}', values: 0.05+0x20}
      - {series: 'coord_cpu_wait_seconds_bucket{instance="a",le="0.002048"}', values: 0+100x20}
      - {series: 'coord_cpu_wait_seconds_bucket{instance="a",le="+Inf"}', values: 0+100x20}
      - {series: 'coord_is_leader{instance="b",cell="c"}', values: 0+0x20}
      - {series: 'coord_ready{instance="b",cell="c"}', values: 1+0x20}
      - {series: 'coord_member_priority{instance="b",cell="c"}', values: 0+0x20}
      - {series: 'coord_quorum_round_trip_seconds{instance="b",cell="c"}', values: 0.001+0x20}
      - {series: 'coord_cpu_wait_seconds_bucket{instance="b",le="0.002048"}', values: 0+100x20}
      - {series: 'coord_cpu_wait_seconds_bucket{instance="b",le="+Inf"}', values: 0+100x20}
    promql_expr_test:
      - expr: *firing
        eval_time: 20m
        exp_samples: [{labels: '{alertname="CoordLeaderDistant"}', value: 1}]
    alert_rule_test:
      - alertname: CoordLeaderDistant
        eval_time: 20m
        exp_alerts:
          - exp_labels: {severity: warning, instance: a, cell: c}
            exp_annotations:
              summary: "Member 7 at a leads cell c, but its network is slow."
              description: "Move the leadership with 'coordctl step-down --to ID'. 'coordctl doctor' names the nearest member."
              runbook_url: docs/operating.md#the-leader-is-slow

  - name: the cell spans regions
    interval: 1m
    input_series:
      - {series: 'coord_is_leader{instance="a",cell="c"}', values: 1+0x20}
      - {series: 'coord_member_id{instance="a",cell="c"}', values: 7+0x20}
      - {series: 'coord_member_priority{instance="a",cell="c"}', values: 0+0x20}
      - {series: 'coord_quorum_round_trip_seconds{instance="a",cell="c"}', values: 0.07+0x20}
      - {series: 'coord_is_leader{instance="b",cell="c"}', values: 0+0x20}
      - {series: 'coord_ready{instance="b",cell="c"}', values: 1+0x20}
      - {series: 'coord_member_priority{instance="b",cell="c"}', values: 0+0x20}
      - {series: 'coord_quorum_round_trip_seconds{instance="b",cell="c"}', values: 0.04+0x20}
    promql_expr_test:
      - expr: *firing
        eval_time: 20m
        exp_samples: []

  - name: the leader is distant by the operator's choice
    interval: 1m
    input_series:
      - {series: 'coord_is_leader{instance="a",cell="c"}', values: 1+0x20}
      - {series: 'coord_member_id{instance="a",cell="c"}', values: 7+0x20}
      - {series: 'coord_member_priority{instance="a",cell="c"}', values: 1+0x20}
      - {series: 'coord_quorum_round_trip_seconds{instance="a",cell="c"}', values: 0.07+0x20}
      - {series: 'coord_is_leader{instance="b",cell="c"}', values: 0+0x20}
      - {series: 'coord_ready{instance="b",cell="c"}', values: 1+0x20}
      - {series: 'coord_member_priority{instance="b",cell="c"}', values: 0+0x20}
      - {series: 'coord_quorum_round_trip_seconds{instance="b",cell="c"}', values: 0.001+0x20}
    promql_expr_test:
      - expr: *firing
        eval_time: 20m
        exp_samples: []

  - name: requests are shed
    interval: 1m
    input_series:
      - {series: 'coord_requests_shed_total{reason="overload"}', values: 0+9x20}
    promql_expr_test:
      - expr: *firing
        eval_time: 20m
        exp_samples: [{labels: '{alertname="CoordOverloaded"}', value: 1}]

  - name: a disk fills
    interval: 1m
    input_series:
      - {series: 'coord_disk_free_bytes', values: 9+0x20}
      - {series: 'coord_disk_size_bytes', values: 100+0x20}
    promql_expr_test:
      - expr: *firing
        eval_time: 20m
        exp_samples: [{labels: '{alertname="CoordDiskAlmostFull"}', value: 1}]

  - name: a disk is full
    interval: 1m
    input_series:
      - {series: 'coord_disk_full', values: 1+0x20}
    promql_expr_test:
      - expr: *firing
        eval_time: 20m
        exp_samples: [{labels: '{alertname="CoordDiskFull"}', value: 1}]

  - name: the state nears its limit
    interval: 1m
    input_series:
      - {series: 'coord_state_bytes', values: 86+0x20}
      - {series: 'coord_state_limit_bytes', values: 100+0x20}
    promql_expr_test:
      - expr: *firing
        eval_time: 20m
        exp_samples: [{labels: '{alertname="CoordStateNearLimit"}', value: 1}]

  - name: a quota fills
    interval: 1m
    input_series:
      - {series: 'coord_quota_usage_ratio{kind="nodes"}', values: 0.95+0x20}
    promql_expr_test:
      - expr: *firing
        eval_time: 20m
        exp_samples: [{labels: '{alertname="CoordQuotaNearlyUsed"}', value: 1}]

  - name: connections run out
    interval: 1m
    input_series:
      - {series: 'coord_connections', values: 91+0x20}
      - {series: 'coord_connections_limit', values: 100+0x20}
    promql_expr_test:
      - expr: *firing
        eval_time: 20m
        exp_samples: [{labels: '{alertname="CoordConnectionsNearLimit"}', value: 1}]

  - name: file descriptors run out
    interval: 1m
    input_series:
      - {series: 'coord_connections', values: 700+0x20}
      - {series: 'process_open_fds', values: 750+0x20}
      - {series: 'process_max_fds', values: 1024+0x20}
    promql_expr_test:
      - expr: *firing
        eval_time: 20m
        exp_samples: [{labels: '{alertname="CoordConnectionsNearLimit"}', value: 1}]

  - name: backups fail
    interval: 1m
    input_series:
      - {series: 'coord_backup_failing', values: 1+0x20}
    promql_expr_test:
      - expr: *firing
        eval_time: 20m
        exp_samples: [{labels: '{alertname="CoordBackupFailing"}', value: 1}]

  - name: backups have stopped
    interval: 1m
    input_series:
      - {series: 'coord_backup_interval_seconds', values: 60+0x20}
      - {series: 'coord_backup_last_success_timestamp_seconds', values: 1+0x20}
    promql_expr_test:
      - expr: *firing
        eval_time: 20m
        exp_samples: [{labels: '{alertname="CoordBackupTooOld"}', value: 1}]

  - name: a certificate has 29 days left
    interval: 1m
    input_series:
      - {series: 'coord_certificate_expiry_timestamp_seconds', values: 2505600+0x20}
    promql_expr_test:
      - expr: *firing
        eval_time: 20m
        exp_samples: [{labels: '{alertname="CoordCertificateExpires"}', value: 1}]

  - name: of two short certificates, one is in its last quarter
    interval: 1m
    input_series:
      - {series: 'coord_certificate_start_timestamp_seconds{instance="a"}', values: 0+0x20}
      - {series: 'coord_certificate_expiry_timestamp_seconds{instance="a"}', values: 1590+0x20}
      - {series: 'coord_certificate_start_timestamp_seconds{instance="b"}', values: 0+0x20}
      - {series: 'coord_certificate_expiry_timestamp_seconds{instance="b"}', values: 1610+0x20}
    promql_expr_test:
      - expr: *firing
        eval_time: 20m
        exp_samples: [{labels: '{alertname="CoordCertificateExpires"}', value: 1}]

  - name: of the clients of three cells, one is in its last 30 days and in its last quarter
    interval: 1m
    input_series:
      - {series: 'coord_client_certificate_start_timestamp_seconds{cell="old"}', values: -31536000+0x20}
      - {series: 'coord_client_certificate_expiry_timestamp_seconds{cell="old"}', values: 2505600+0x20}
      - {series: 'coord_client_certificate_start_timestamp_seconds{cell="early"}', values: -31536000+0x20}
      - {series: 'coord_client_certificate_expiry_timestamp_seconds{cell="early"}', values: 2678400+0x20}
      - {series: 'coord_client_certificate_start_timestamp_seconds{cell="short"}', values: 0+0x20}
      - {series: 'coord_client_certificate_expiry_timestamp_seconds{cell="short"}', values: 2505600+0x20}
    promql_expr_test:
      - expr: count by (alertname, cell) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples: [{labels: '{alertname="CoordClientCertificateExpires", cell="old"}', value: 1}]

  - name: all servers of one job leave service discovery
    interval: 1m
    input_series:
      - {series: 'up{job="coord"}', values: 1+0x5 stale}
      - {series: 'up{job="coord-b",instance="a"}', values: 1+0x5 stale}
      - {series: 'up{job="coord-b",instance="b"}', values: 1+0x20}
    promql_expr_test:
      - expr: *firing
        eval_time: 20m
        exp_samples: [{labels: '{alertname="CoordAllServersGone"}', value: 1}]

  - name: a relay has no leader
    interval: 1m
    input_series:
      - {series: 'coord_zookeeper_has_leader', values: 0+0x20}
    promql_expr_test:
      - expr: *firing
        eval_time: 20m
        exp_samples: [{labels: '{alertname="CoordRelayHasNoLeader"}', value: 1}]

  - name: a member answers but does not count
    interval: 1m
    input_series:
      - {series: 'coord_peer_alive', values: 1+0x20}
      - {series: 'coord_peer_in_quorum', values: 0+0x20}
    promql_expr_test:
      - expr: *firing
        eval_time: 20m
        exp_samples: [{labels: '{alertname="CoordMemberNotReady"}', value: 1}]

  - name: all answer, but no failure is tolerated
    interval: 1m
    input_series:
      - {series: 'coord_voters', values: 3+0x20}
      - {series: 'coord_voters_alive', values: 3+0x20}
      - {series: 'coord_failures_tolerated', values: 0+0x20}
    promql_expr_test:
      - expr: *firing
        eval_time: 20m
        exp_samples: [{labels: '{alertname="CoordNoFailureTolerated"}', value: 1}]

  - name: one of two scheduled jobs is in trouble
    interval: 1m
    input_series:
      - {series: 'coord_job_trouble{path="/jobs/a"}', values: 0+0x20}
      - {series: 'coord_job_trouble{path="/jobs/b"}', values: 0+0x19 1}
      - {series: 'coord_job_list_timestamp_seconds{path="/jobs"}', values: 300+0x20}
    promql_expr_test:
      - expr: *firing
        eval_time: 20m
        exp_samples: [{labels: '{alertname="CoordJobInTrouble"}', value: 1}]

  - name: the list of jobs is no longer renewed
    interval: 1m
    input_series:
      - {series: 'coord_job_trouble{path="/jobs/a"}', values: 0+0x20}
      - {series: 'coord_job_list_timestamp_seconds{path="/jobs"}', values: 299+0x20}
    promql_expr_test:
      - expr: *firing
        eval_time: 20m
        exp_samples: [{labels: '{alertname="CoordJobListIsOld"}', value: 1}]

  - name: the machine that lists the jobs dies
    interval: 1m
    input_series:
      - {series: 'coord_job_trouble{path="/jobs/a"}', values: 1+0x3 stale}
      - {series: 'coord_job_list_timestamp_seconds{path="/jobs"}', values: 0+60x3 stale}
    promql_expr_test:
      - expr: *firing
        eval_time: 20m
        exp_samples: [{labels: '{alertname="CoordJobListIsOld"}', value: 1}]

  - name: another pod lists the jobs, and one of its scrapes fails
    interval: 1m
    input_series:
      - {series: 'coord_job_list_timestamp_seconds{job="node",instance="a",pod="a",path="/jobs"}', values: 0+60x3 stale}
      - {series: 'coord_job_list_timestamp_seconds{job="node",instance="b",pod="b",path="/jobs"}', values: _x4 240+60x15 stale}
    promql_expr_test:
      - expr: *firing
        eval_time: 20m
        exp_samples: []

  - name: the machine that lists the jobs dies, beside those of another path and another cell
    interval: 1m
    input_series:
      - {series: 'coord_job_list_timestamp_seconds{job="node",instance="a",path="/jobs"}', values: 0+60x3 stale}
      - {series: 'coord_job_list_timestamp_seconds{job="node",instance="b",path="/other"}', values: 0+60x20}
      - {series: 'coord_job_list_timestamp_seconds{job="node",cell="other",instance="c",path="/jobs"}', values: 0+60x20}
    promql_expr_test:
      - expr: *firing
        eval_time: 20m
        exp_samples: [{labels: '{alertname="CoordJobListIsOld"}', value: 1}]

  - name: one of two machines still serves an old list
    interval: 1m
    input_series:
      - {series: 'coord_job_list_timestamp_seconds{job="node",instance="a",path="/jobs"}', values: 0+0x20}
      - {series: 'coord_job_list_timestamp_seconds{job="node",instance="b",path="/jobs"}', values: 0+60x20}
    promql_expr_test:
      - expr: *firing
        eval_time: 20m
        exp_samples: [{labels: '{alertname="CoordJobListIsOld"}', value: 1}]

  - name: a relay without a leader dies
    interval: 1m
    input_series:
      - {series: 'coord_zookeeper_has_leader{job="coord-relays",instance="a"}', values: 0+0x3 stale}
      - {series: 'up{job="coord-relays",instance="a"}', values: 1+0x3 0+0x17}
      - {series: 'up{job="coord-relays",instance="b"}', values: 1+0x20}
    promql_expr_test:
      - expr: *firing
        eval_time: 20m
        exp_samples: [{labels: '{alertname="CoordServerDown"}', value: 1}]

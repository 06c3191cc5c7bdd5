# Alerts on the metrics of docs/monitoring.md, for Quorleans.Silo and for applications that export the meter Quorleans.
groups:
  - name: quorleans
    rules:
      # These two rules cover every alarm of quorleans doctor. A calm node looks for alarms every 30 to 60 seconds, so "for" is longer.
      - alert: QuorleansAlarm
        expr: max by (job, kind) (quorleans_alarm_level) >= 1
        for: 5m
        labels: { severity: warning }
        annotations: { summary: "The cluster has the alarm {{ $labels.kind }}. quorleans doctor shows its cause and remedy." }
      - alert: QuorleansSeriousAlarm
        expr: max by (job, kind) (quorleans_alarm_level) == 2
        for: 2m
        labels: { severity: critical }
        annotations: { summary: "The cluster has the serious alarm {{ $labels.kind }}. quorleans doctor shows its cause and remedy." }
      # The remaining rules have thresholds that you can tune, and most name the node or the group. Some overlap with an alarm.
      - alert: QuorleansNodeDown
        expr: up{job="quorleans"} == 0
        for: 2m
        labels: { severity: warning }
        annotations: { summary: "{{ $labels.instance }} does not answer. Start it, and stop no other node." }
      - alert: QuorleansNoLeader
        expr: max by (job, group) (quorleans_raft_has_leader) == 0
        for: 1m
        labels: { severity: critical }
        annotations: { summary: "Group {{ $labels.group }} has no leader. Bring a majority of its nodes up." }
      - alert: QuorleansReplicaBehind
        expr: max by (job, group) (quorleans_raft_lag) > 10000
        for: 5m
        labels: { severity: warning }
        annotations: { summary: "A replica of {{ $labels.group }} is {{ $value }} entries behind. quorleans status names it." }
      - alert: QuorleansDiskSpace
        expr: quorleans_disk_free_bytes / quorleans_disk_size_bytes < 0.1
        for: 5m
        labels: { severity: warning }
        annotations: { summary: "The disk of node {{ $labels.node }} is more than 90 % full." }
      - alert: QuorleansMemorySpace
        expr: quorleans_memory_data_bytes / quorleans_memory_data_limit_bytes > 0.8
        for: 5m
        labels: { severity: warning }
        annotations: { summary: "The data of node {{ $labels.node }} has reached 80 % of its limit in memory." }
      - alert: QuorleansSlowWrites
        expr: histogram_quantile(0.99, sum by (job, node, le) (rate(quorleans_raft_batch_duration_seconds_bucket{kind="write"}[5m]))) > 0.25
        for: 10m
        labels: { severity: warning }
        annotations: { summary: "One of 100 writes on node {{ $labels.node }} takes more than 250 ms. Look at the disks' sync times." }
      - alert: QuorleansBackupTooOld
        expr: min by (job) (quorleans_backup_age_seconds - quorleans_backup_max_age_seconds) > 0
        labels: { severity: critical }
        annotations: { summary: "The last good backup is too old. quorleans doctor shows the last error." }
      - alert: QuorleansBackupFailed
        expr: increase(quorleans_backup_failures_total[1h]) > 0
        labels: { severity: warning }
        annotations: { summary: "A backup has failed on node {{ $labels.node }}. Check its backup folder." }
      - alert: QuorleansArchiveBehind
        expr: min by (job) (quorleans_archive_age_seconds) > 300
        labels: { severity: critical }
        annotations: { summary: "The archive has got no restore point for five minutes. quorleans archive status shows the cause." }
      - alert: QuorleansArchiveFailing
        expr: increase(quorleans_archive_failures_total[5m]) > 0
        for: 10m
        labels: { severity: warning }
        annotations: { summary: "Node {{ $labels.node }} keeps failing to write the archive. quorleans doctor shows the last error." }
      - alert: QuorleansArchiveGap
        expr: increase(quorleans_archive_gaps_total[1h]) > 0
        labels: { severity: warning }
        annotations: { summary: "The archive has a new gap. quorleans archive status shows the times that it can restore." }
      - alert: QuorleansCertificateExpires
        expr: quorleans_tls_expires_in_seconds < 21 * 86400
        labels: { severity: warning }
        annotations: { summary: "The certificate of node {{ $labels.node }} expires within 21 days." }

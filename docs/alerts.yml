# Prometheus alerting rules for Lockstep. List this file under `rule_files`.
# The nodes of one cluster are recognised by their labels `job` and, if they have it, `namespace`.
# A target counts as a Lockstep node if it has exported lockstep_info in the last day.
groups:
  - name: lockstep
    rules:
      - alert: LockstepNoLeader
        # This also fires when no node answers at all.
        expr: |
          count by (job, namespace) (up and on (job, namespace, instance) last_over_time(lockstep_info[1d]))
          unless on (job, namespace) (lockstep_raft_has_leader == 1 and lockstep_raft_voter == 1)
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "Cluster {{ $labels.job }} has no leader"
          description: "Writes fail. Check that a majority of the voters are running and can reach each other."

      - alert: LockstepNodeDown
        expr: up == 0 and on (job, namespace, instance) last_over_time(lockstep_info[1d])
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} does not answer"
          description: "The node is stopped, unreachable, or repairing its data directory. Read its log."

      - alert: LockstepNodeNotReady
        expr: lockstep_ready == 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} is not ready"
          description: "GET /readyz on the node gives the reason."

      - alert: LockstepFollowerLagging
        # Nodes are scraped at different moments, so under load their indexes always differ.
        # Comparing with an earlier commit index works at any write rate.
        expr: |
          lockstep_raft_applied_index
          < on (job, namespace) group_left ()
          max by (job, namespace) (lockstep_raft_commit_index offset 2m)
        for: 3m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} is more than two minutes behind"
          description: "Its reads at level none are stale. Check its disk and network, and store.waits_for in GET /status."

      - alert: LockstepLeaderUnstable
        expr: max by (job, namespace) (increase(lockstep_leader_changes_total[15m])) > 5
        labels:
          severity: warning
        annotations:
          summary: "Cluster {{ $labels.job }} changed its leader more than five times in 15 minutes"
          description: "Check the network, disk latency and CPU throttling."

      - alert: LockstepDiskLow
        # A node refuses to grow the database when about 192 MiB are left.
        expr: |
          lockstep_disk_free_bytes < 0.15 * lockstep_disk_size_bytes
          or lockstep_disk_free_bytes < 512 * 1024 * 1024
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} has {{ $value | humanize1024 }}B of disk space left"
          description: "Free some space or grow the volume before writes are refused."

      - alert: LockstepDiskFull
        expr: lockstep_disk_full == 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "The disk of {{ $labels.instance }} is full"
          description: "The node refuses writes. It continues by itself when space is free."

      - alert: LockstepCorruption
        expr: increase(lockstep_repairs_total[1d]) > 0 or increase(lockstep_scrub_findings_total[1d]) > 0
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} found corrupt data in the last day"
          description: "The node repairs itself from its peers. Read its log, and check or replace the disk."

      - alert: LockstepReplicasDiffer
        expr: lockstep_comparison{result!="equal"}
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: "The replica consistency check on {{ $labels.instance }} says {{ $labels.result }}"
          description: "The nodes do not hold the same data. Compare GET /db/hash on all nodes, and read their logs."

      - alert: LockstepBackupFailing
        expr: lockstep_auto_backup_consecutive_failures > 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "The automatic backups of {{ $labels.instance }} are failing"
          description: "The stored backup is out of date. Read auto_backups.last_error in GET /status."

      - alert: LockstepArchiveBehind
        # A healthy archive lags by up to its `interval`, which is at most a minute, plus an upload.
        expr: lockstep_archive_lag_seconds > 120
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "The archive of {{ $labels.instance }} is {{ $value | humanizeDuration }} behind"
          description: "Recent transactions cannot be restored. The target fails or is too slow; read archive.error in GET /status."

      - alert: LockstepArchiveFailing
        # Bases and deletions can fail while the log is archived on time.
        expr: increase(lockstep_archive_failures_total[5m]) > 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "Requests from {{ $labels.instance }} to the archive's target keep failing"
          description: "Read archive.error in GET /status, and the node's log."

      - alert: LockstepArchiveGap
        expr: increase(lockstep_archive_gaps_total[1h]) > 0
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} started a new archive history in the last hour"
          description: "The time between the two histories cannot be restored. The node's log says why."

      - alert: LockstepWebhookStalled
        # Only the leader has a lag, so taking the maximum carries the alert across an election.
        expr: max by (job, namespace) (lockstep_cdc_webhook_lag_seconds) > 120
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "The webhook of cluster {{ $labels.job }} is {{ $value | humanizeDuration }} behind"
          description: "Changes are dropped once the change log is full. Read cdc.last_error in the leader's GET /status."

      - alert: LockstepChangesDropped
        expr: increase(lockstep_cdc_losses_total[1h]) > 0
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} dropped captured changes in the last hour"
          description: "Consumers get a GAP event in their place, and must read the tables again. The node's log says why."

      - alert: LockstepCertificateExpiring
        expr: lockstep_certificate_expires_seconds - time() < 14 * 86400
        labels:
          severity: warning
        annotations:
          summary: "The {{ $labels.for }} certificate of {{ $labels.instance }} expires within 14 days, or has expired"
          description: "Replace the certificate file. The node reloads it without a restart."

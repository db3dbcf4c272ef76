# Prometheus alerting rules for Lockstep. List this file under `rule_files`.
# The nodes of one cluster are recognised by their labels `job` and, if they have it, `namespace`.
# A target counts as a Lockstep node if it has exported lockstep_info in the last day.
groups:
  - name: lockstep
    rules:
      - alert: LockstepNoLeader
        # This also fires when no node answers at all, or all pods were replaced and none has started.
        # After you remove a cluster on purpose, silence it for a day.
        expr: |
          count by (job, namespace) (last_over_time(lockstep_info[1d]))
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
          description: "The node is stopped, unreachable, repairing its data directory, or overwriting its database with a snapshot. Read its log."

      - alert: LockstepVoterUnreachable
        # This also covers a voter that is cut off, or that Prometheus no longer scrapes.
        expr: |
          max by (job, namespace, id) (
            lockstep_member_reachable{suffrage="voter"} == 0
            and on (job, namespace, instance) lockstep_raft_leader == 1)
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "The leader of cluster {{ $labels.job }} cannot reach voter {{ $labels.id }}"
          description: "The cluster tolerates one failure fewer. Restart, replace or remove that node."

      - alert: LockstepStatusWarning
        # This covers every warning of GET /status, also those of later releases.
        expr: lockstep_status_warning == 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} has a warning in {{ $labels.key }}"
          description: "Read GET /status?key={{ $labels.key }} on that node."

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

      - alert: LockstepDiskTooSmall
        expr: lockstep_disk_needed_bytes > lockstep_disk_size_bytes
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} needs a disk of more than {{ $value | humanize1024 }}B to restore its database"
          description: "A restore or VACUUM may not fit. Grow the volume, or shrink the database."

      - alert: LockstepDiskFull
        expr: lockstep_disk_full == 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} refuses writes for lack of disk space"
          description: "Grow the volumes, or delete rows in small batches. store.disks in GET /status has the free space of each node."

      - alert: LockstepSnapshotDoesNotFit
        # A corrupt node exports no metrics while it waits, so LockstepNodeDown fires for it instead.
        expr: lockstep_snapshot_disk_needed_bytes > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} needs a disk of {{ $value | humanize1024 }}B to catch up"
          description: "The node cannot install a snapshot. Read store.snapshot_space_warning in GET /status."

      - alert: LockstepCorruption
        # A new pod may repair its data before its first scrape, which the second line covers.
        expr: |
          increase(lockstep_repairs_total[1d]) > 0 or increase(lockstep_scrub_findings_total[1d]) > 0
          or lockstep_repairs_total + lockstep_scrub_findings_total > 0 and lockstep_uptime_seconds < 86400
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

      - alert: LockstepWriterHeld
        expr: lockstep_transaction_holder_age_seconds > 30
        labels:
          severity: warning
        annotations:
          summary: "A transaction on {{ $labels.instance }} has held the writer for {{ $value | humanizeDuration }}"
          description: "All other writes wait. The console and transactions.holder in GET /status?leader name its client."

      # Only the leader reports on backups, the archive and the webhook, and a new leader starts from 0. So these rules
      # take the maximum of the cluster over the last minutes, and an election neither resets nor resolves them.
      - alert: LockstepBackupOverdue
        expr: max by (job, namespace) (max_over_time(lockstep_auto_backup_overdue[3m])) == 1
        for: 8m
        labels:
          severity: warning
        annotations:
          summary: "The automatic backup of cluster {{ $labels.job }} is overdue"
          description: "Commits older than the backup interval are in no backup. Read auto_backups in GET /status?leader."

      - alert: LockstepBackupFailing
        expr: max by (job, namespace) (max_over_time(lockstep_auto_backup_consecutive_failures[3m])) > 0
        for: 13m
        labels:
          severity: warning
        annotations:
          summary: "The automatic backups of cluster {{ $labels.job }} are failing"
          description: "The stored backup is out of date. Read auto_backups.last_error in GET /status?leader."

      - alert: LockstepBackupReplaced
        # increase() misses an event between a node's start and its first scrape, which the second line covers.
        expr: |
          increase(lockstep_auto_backup_replaced_total[1d]) > 0
          or lockstep_auto_backup_replaced_total > 0 and lockstep_uptime_seconds < 86400
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} found its cluster's backup replaced in the last day"
          description: "Another cluster probably uploads to the same place. Read the node's log, and give each cluster its own path."

      - alert: LockstepArchiveBehind
        # A healthy archive lags by up to its `interval`, which is at most a minute, plus an upload.
        expr: max by (job, namespace) (max_over_time(lockstep_archive_lag_seconds[3m])) > 120
        for: 8m
        labels:
          severity: warning
        annotations:
          summary: "The archive of cluster {{ $labels.job }} is {{ $value | humanizeDuration }} behind"
          description: "Recent transactions cannot be restored. The target fails or is too slow; read archive.error in GET /status?leader."

      - alert: LockstepArchiveFailing
        # Bases and deletions can fail while the log is archived on time.
        expr: sum by (job, namespace) (increase(lockstep_archive_failures_total[5m])) > 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "Requests from cluster {{ $labels.job }} to the archive's target keep failing"
          description: "Read archive.error in GET /status?leader, and the leader's log."

      - alert: LockstepArchiveGap
        expr: |
          increase(lockstep_archive_gaps_total[1h]) > 0
          or lockstep_archive_gaps_total > 0 and lockstep_uptime_seconds < 3600
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} found a gap in the archive in the last hour"
          description: "That period cannot be restored. The node's log says why, and lockstep restore --list shows what remains."

      - alert: LockstepArchiveNotRestorable
        # The second line requires a recent leader that has the metric, which one of release 0.2.0 lacks.
        expr: |
          max by (job, namespace) (lockstep_archive_restorable_from_timestamp_seconds) == 0
          and on (job, namespace) (
            max_over_time(lockstep_archive_active[3m]) == 1
            and last_over_time(lockstep_archive_restorable_from_timestamp_seconds[3m]))
        for: 15m
        labels:
          severity: critical
        annotations:
          summary: "Cluster {{ $labels.job }} knows of nothing that its archive can restore"
          description: "No base is complete, or the target cannot be read. Read archive in GET /status?leader, and run lockstep restore --list."

      - alert: LockstepWebhookStalled
        expr: max by (job, namespace) (max_over_time(lockstep_cdc_webhook_lag_seconds[3m])) > 120
        for: 8m
        labels:
          severity: warning
        annotations:
          summary: "The webhook of cluster {{ $labels.job }} is {{ $value | humanizeDuration }} behind"
          description: "Changes are dropped once the change log is full. Read cdc.last_error in GET /status?leader."

      - alert: LockstepChangesDropped
        expr: |
          increase(lockstep_cdc_losses_total[1h]) > 0
          or lockstep_cdc_losses_total > 0 and lockstep_uptime_seconds < 3600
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

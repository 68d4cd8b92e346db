# Prometheus alerts for Sigrun. They apply to jobs whose names begin with "sigrun". Use one job for each set of servers.
# The Helm chart replaces the job and cronjob selectors, so spell them the same way in every rule.
groups:
  - name: sigrun-servers
    rules:
      - alert: SigrunAbsent
        expr: absent(up{job=~"sigrun.*"})
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: Prometheus has no Sigrun targets.
          description: Check that the servers or pods exist, and that their job name matches these rules.
      - alert: SigrunDown
        expr: up{job=~"sigrun.*"} == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} does not answer scrapes."
          description: Read the server's log and restart it. If it is running, check metrics-bind and the network.
      - alert: SigrunRestarting
        expr: |-
          count without (run_id) (group by (job, namespace, instance, run_id) (
            last_over_time(redis_instance_info{job=~"sigrun.*"}[30m]))) > 3
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has restarted at least three times in half an hour."
          description: Read the end of its previous log. If memory ran out, raise the container's memory limit.
      # A server with a tier keeps its memory almost full. The group sigrun-tier watches it instead.
      # Databases with their own memory do not count here. The group sigrun-databases watches those.
      - alert: SigrunMemoryAlmostFull
        expr: |-
          sigrun_shared_used_memory_bytes{job=~"sigrun.*"} / (sigrun_shared_maxmemory_bytes{job=~"sigrun.*"} > 0) > 0.9
          and on (job, instance) redis_instance_info{job=~"sigrun.*",maxmemory_policy="noeviction"}
          unless sigrun_tier_capacity_bytes{job=~"sigrun.*"} > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} uses {{ $value | humanizePercentage }} of its memory for data, and eviction is disabled."
          description: Raise maxmemory and the container's limit, or delete data; BIGKEYS lists the largest keys. For a cache, set maxmemory-policy.
      - alert: SigrunRefusingWrites
        expr: rate(redis_errors_total{job=~"sigrun.*",err=~"OOM|MISCONF|NOREPLICAS"}[5m]) > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} is rejecting writes with {{ $labels.err }}."
          description: For OOM, raise maxmemory and the container's limit, or the database-maxmemory of a database that INFO databases shows as full. For MISCONF, repair the disk. For NOREPLICAS, bring the replicas back.
      - alert: SigrunTooManyClients
        expr: redis_connected_clients{job=~"sigrun.*"} / redis_max_clients{job=~"sigrun.*"} > 0.9
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} uses {{ $value | humanizePercentage }} of maxclients."
          description: Look in CLIENT LIST for an application that leaks connections, or raise maxclients.
      - alert: SigrunRejectingClients
        expr: rate(redis_rejected_connections_total{job=~"sigrun.*"}[5m]) > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} is rejecting new connections."
          description: Close idle connections with CLIENT KILL, or raise maxclients and the limit on open files.
      - alert: SigrunSlowCommands
        expr: rate(redis_slowlog_last_id{job=~"sigrun.*"}[5m]) > 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} runs more than one slow command a second."
          description: SLOWLOG GET lists the commands and their clients. If simple commands are slow, give the server more CPU.
      - alert: SigrunScriptBusy
        expr: sigrun_script_busy{job=~"sigrun.*"} == 1
        for: 15s
        labels: {severity: critical}
        annotations:
          summary: "A script blocks all clients of {{ $labels.instance }}."
          description: Run SCRIPT KILL or FUNCTION KILL. If the reply is UNKILLABLE, fail over to a replica, or run SHUTDOWN NOSAVE.
      - alert: SigrunSaveFailing
        expr: redis_rdb_last_bgsave_status{job=~"sigrun.*"} == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} could not save its snapshot."
          description: Check the log for the cause. Free disk space or fix the data directory's permissions, then run BGSAVE.
      - alert: SigrunAOFFailing
        expr: redis_aof_last_write_status{job=~"sigrun.*"} == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} cannot write its append-only file."
          description: Free disk space or repair the disk. Do not restart the server until then, or it may lose writes.
      - alert: SigrunAOFRewriteFailing
        expr: redis_aof_last_bgrewrite_status{job=~"sigrun.*"} == 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} could not rewrite its append-only file, which keeps growing."
          description: Free enough disk space for a second copy of the data, then run BGREWRITEAOF.
      - alert: SigrunCertificateExpiring
        expr: redis_tls_server_cert_expires_in_seconds{job=~"sigrun.*"} < 7 * 86400
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: The TLS certificate of {{ $labels.instance }} expires in less than a week.
          description: Renew it. Unless tls-auto-reload-interval is set, load it with CONFIG SET tls-cert-file.

  - name: sigrun-databases
    rules:
      # The ratio includes the room that the database still has on a tier.
      - alert: SigrunDatabaseAlmostFull
        expr: sigrun_database_full_ratio{job=~"sigrun.*",policy="noeviction"} > 0.9
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Database {{ $labels.db }} of {{ $labels.instance }} is {{ $value | humanizePercentage }} full, and eviction is disabled."
          description: Raise its database-maxmemory, or delete data; PREFIXES in that database shows what takes the room. For a cache, set database-maxmemory-policy.

  - name: sigrun-disk
    rules:
      # A snapshot or an AOF rewrite needs room for another copy of the data. The extra 512 MiB leave time to react.
      - alert: SigrunDiskAlmostFull
        expr: |-
          sigrun_disk_available_bytes{job=~"sigrun.*"} < 512 * 2^20 + (
            redis_memory_used_bytes{job=~"sigrun.*"} + sigrun_tier_plain_bytes{job=~"sigrun.*"}
            or redis_memory_used_bytes{job=~"sigrun.*"})
          and (redis_aof_enabled{job=~"sigrun.*"} == 1 or redis_rdb_saves_total{job=~"sigrun.*"} > 0)
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has only {{ $value | humanize1024 }}B of disk space left for its data directory."
          description: Free some space or enlarge the volume. A snapshot or an AOF rewrite needs room for a second copy of the data.

  # A cache that fills its tier or its memory just evicts keys. So those alerts apply only with noeviction.
  - name: sigrun-tier
    rules:
      - alert: SigrunTierFailing
        expr: sigrun_tier_state{job=~"sigrun.*",state="failing"} == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} cannot write to its tier, so it evicts keys or rejects writes at maxmemory."
          description: Check the log for the cause. Free space on the disk of tier-dir, or repair it. The server then recovers by itself.
      - alert: SigrunTierErrors
        expr: rate(sigrun_tier_errors_total{job=~"sigrun.*"}[5m]) > 0
        labels: {severity: warning}
        annotations:
          summary: The tier of {{ $labels.instance }} has failed reads or writes.
          description: Check the disk and the log. If a key stays unreadable, delete it or set it again, because it makes snapshots fail.
      - alert: SigrunTierAlmostFull
        expr: |-
          sigrun_tier_live_bytes{job=~"sigrun.*"} / (sigrun_tier_capacity_bytes{job=~"sigrun.*"} > 0) > 0.9
          and on (job, instance) redis_instance_info{job=~"sigrun.*",maxmemory_policy="noeviction"}
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} uses {{ $value | humanizePercentage }} of its tier, and eviction is disabled."
          description: Raise tier-max-size, or delete data; PREFIXES shows what is in the tier. For a cache, set maxmemory-policy.
      - alert: SigrunTierKeysFillMemory
        expr: |-
          sigrun_tier_state{job=~"sigrun.*",state="keys-fill-memory"} == 1
          and on (job, instance) redis_instance_info{job=~"sigrun.*",maxmemory_policy="noeviction"}
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: Data that cannot go to the tier almost fills the memory of {{ $labels.instance }}, and eviction is disabled.
          description: Raise maxmemory, or delete data; PREFIXES shows what is in memory. A larger tier does not help.

  # A server cannot tell whether a backup was stored, so these alerts watch the backup job. Both expect a daily backup.
  - name: sigrun-backups
    rules:
      # Needs node_exporter. After each successful backup, touch sigrun-backup.prom in its textfile directory.
      - alert: SigrunBackupOld
        expr: time() - node_textfile_mtime_seconds{file=~".*sigrun-backup.*"} > 26 * 3600
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: No backup has succeeded on {{ $labels.instance }} for {{ $value | humanizeDuration }}.
          description: Check that backups are still scheduled, and read their log (journalctl -u sigrun-backup).
      # Needs kube-state-metrics. A CronJob that has never succeeded counts from its creation.
      - alert: SigrunBackupCronJobOld
        expr: |-
          time() - (kube_cronjob_status_last_successful_time{cronjob=~".*sigrun-backup"}
          or kube_cronjob_created{cronjob=~".*sigrun-backup"}) > 26 * 3600
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The CronJob {{ $labels.namespace }}/{{ $labels.cronjob }} has not succeeded for {{ $value | humanizeDuration }}.
          description: Check that the CronJob is not suspended, and read the events and the log of its latest Job.
      # A primary with repl-timestamps expects an archiver. That may read from a replica instead, so the lowest age of each
      # replication ID counts. Keep the threshold well above --segment-time.
      - alert: SigrunArchiveOld
        expr: |-
          bottomk by (job, namespace, master_replid) (1, sigrun_archive_age_seconds{job=~"sigrun.*"}
          * on (job, instance) group_left (master_replid) redis_instance_info{job=~"sigrun.*"}) > 60
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: The archive lacks the last {{ $value | humanizeDuration }} of writes to {{ $labels.instance }}.
          description: Read the log of sigrun backup --follow, and check its store. If you keep no archive, set repl-timestamps no.
      # This also notices a server that has lost repl-timestamps, but only in the day after the last archiver has left.
      - alert: SigrunArchiverGone
        expr: |-
          sum by (job, namespace) (sigrun_repl_archivers{job=~"sigrun.*"}) == 0
          and sum by (job, namespace) (max_over_time(sigrun_repl_archivers{job=~"sigrun.*"}[1d])) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: The writes to {{ $labels.job }} are no longer being archived.
          description: Check that sigrun backup --follow is running, and read its log (journalctl -u sigrun-archive).

  - name: sigrun-replication
    rules:
      - alert: SigrunReplicaLinkDown
        expr: redis_master_link_up{job=~"sigrun.*"} == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The replica {{ $labels.instance }} is not replicating from {{ $labels.master_host }}.
          description: Check that the primary is running. Check the replica's log for a wrong password or a sync in progress.
      - alert: SigrunReplicaLagging
        expr: redis_connected_slave_lag_seconds{job=~"sigrun.*",slave_state="online"} > 10
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: The replica {{ $labels.slave_ip }}:{{ $labels.slave_port }} has acknowledged nothing for {{ $value }} seconds.
          description: Check the replica's CPU, its slow log, and its network link to {{ $labels.instance }}.
      - alert: SigrunRepeatedFullSyncs
        expr: |-
          increase(redis_replica_resyncs_full{job=~"sigrun.*"}[30m])
          > 3 * clamp_min(max_over_time(redis_connected_slaves{job=~"sigrun.*"}[30m]), 1)
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} keeps sending full syncs to its replicas."
          description: Check the logs to see why the replicas disconnect. Raise repl-backlog-size, so that the replicas can resume.

  - name: sigrun-sentinel
    rules:
      - alert: SigrunSentinelPrimaryDown
        expr: min without (master_status) (redis_sentinel_master_status{job=~"sigrun.*"}) == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} reports that the primary {{ $labels.master_name }} is down, and no replica has taken over."
          description: Start the primary, or check the Sentinel logs to see why the failover fails.
      - alert: SigrunSentinelNoQuorum
        expr: min without (message) (redis_sentinel_master_ckquorum_status{job=~"sigrun.*"}) == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} reaches too few Sentinels to fail over {{ $labels.master_name }}."
          description: Start the missing Sentinels. If some are gone for good, run SENTINEL RESET on the others, one at a time.
      - alert: SigrunSentinelNoReplica
        expr: redis_sentinel_master_ok_slaves{job=~"sigrun.*"} == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has no replica to promote for {{ $labels.master_name }}."
          description: Start the replicas that SENTINEL REPLICAS lists as down, or add one.
      - alert: SigrunSentinelTilt
        expr: redis_sentinel_tilt{job=~"sigrun.*"} == 1
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is stuck in TILT mode, and cannot start a failover."
          description: Find out why its process stalls or its clock jumps.

  - name: sigrun-cluster
    rules:
      # A group that has yet to be added to its cluster, or has been removed, is no outage.
      - alert: SigrunClusterDown
        expr: redis_cluster_state{job=~"sigrun.*"} == 0 unless sigrun_shard_id{job=~"sigrun.*"} == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} reports that the cluster is down, and is rejecting commands."
          description: >-
            Start the nodes that CLUSTER NODES marks as failed. In a cluster of groups, read INFO shards. Elsewhere, if slots have no
            owner, run sigrun cli --cluster fix.
      - alert: SigrunClusterSlotsUnserved
        expr: |-
          16384 - redis_cluster_slots_ok{job=~"sigrun.*"} > 0
          and redis_cluster_state{job=~"sigrun.*"} == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} reports {{ $value }} slots without a working primary."
          description: Start the failed primary, or run CLUSTER FAILOVER FORCE on its replica. A quorum group needs a majority of its members.
      - alert: SigrunClusterShardWithoutReplica
        expr: |-
          redis_connected_slaves{job=~"sigrun.*"} == 0 and redis_cluster_enabled{job=~"sigrun.*"} == 1
          and on (job, instance) redis_instance_info{job=~"sigrun.*",role="master"}
          and on (job) max_over_time(redis_connected_slaves{job=~"sigrun.*"}[1d]) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: The primary {{ $labels.instance }} has no replica, in a cluster that uses replicas.
          description: Start its replica, or give it one with CLUSTER REPLICATE, or in a quorum group with QUORUM ADD.

  - name: sigrun-quorum
    rules:
      - alert: SigrunQuorumNoLeader
        expr: sigrun_quorum_has_leader{job=~"sigrun.*"} == 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has no quorum leader, and cannot serve its clients."
          description: Start the members that INFO quorum lists as down, or repair their links, until a majority is back.
      - alert: SigrunQuorumDegraded
        expr: sigrun_quorum_state{job=~"sigrun.*",state="degraded"} == 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} reports a quorum member that is down, lagging or unhealthy."
          description: INFO quorum shows which member. Bring it back before you stop any other member.
      - alert: SigrunQuorumProblem
        expr: sigrun_quorum_problem{job=~"sigrun.*"} == 1
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has a quorum problem that needs an operator."
          description: Follow the steps in the field quorum_problem of INFO quorum. Read them before you restart anything.
      - alert: SigrunQuorumSlowCommits
        expr: |-
          rate(sigrun_quorum_commit_duration_seconds_sum{job=~"sigrun.*"}[5m])
          / rate(sigrun_quorum_commit_duration_seconds_count{job=~"sigrun.*"}[5m]) > 0.25
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: A commit on {{ $labels.instance }} takes {{ $value | humanizeDuration }} on average.
          description: Check the members' disks and network. If only the leader is slow, run FAILOVER.
      - alert: SigrunQuorumFrequentElections
        expr: changes(sigrun_quorum_term{job=~"sigrun.*"}[30m]) > 7
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has seen more elections than a rolling update causes."
          description: Look for stalls and lost packets. If you cannot avoid them, raise quorum-timeout.

  # All members report on the whole cluster, so the first three alerts combine their reports.
  - name: sigrun-shards
    rules:
      # A member that is cut off from its own group cannot tell.
      - alert: SigrunShardDown
        expr: |-
          group by (job, namespace, shard) (sigrun_shard_info{job=~"sigrun.*",state="down"}
          and on (job, instance) sigrun_quorum_has_leader{job=~"sigrun.*"} == 1)
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: The other shards of {{ $labels.job }} cannot reach shard {{ $labels.shard }}.
          description: QUORUM SHARD LIST shows its members. Start a majority of them, or repair the network to their quorum ports.
      - alert: SigrunShardMovesFailing
        expr: |-
          max by (job, namespace) (sigrun_shard_move_failures{job=~"sigrun.*"}
          and sigrun_shard_id{job=~"sigrun.*"} == 1) >= 3
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The last {{ $value }} moves of slots in {{ $labels.job }} have failed.
          description: QUORUM SHARD LIST shows the reason as last-error. The cluster keeps serving, and tries again by itself.
      - alert: SigrunShardMovesStalled
        expr: |-
          min by (job, namespace) (sigrun_shard_slots_to_move{job=~"sigrun.*"}
          and changes(sigrun_shard_slots_to_move{job=~"sigrun.*"}[5m]) == 0
          and sigrun_shard_id{job=~"sigrun.*"} == 1 and sigrun_quorum_has_leader{job=~"sigrun.*"} == 1) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }} has {{ $value }} slots to move, and makes no progress."
          description: Run QUORUM SHARD LIST on the coordinator, and read paused-ms, last-error and the problem of each shard.
      - alert: SigrunShardProblem
        expr: sigrun_shard_problem{job=~"sigrun.*"} == 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has a problem with its cluster that needs an operator."
          description: Read the field shard_problem of INFO shards. A new group reports one until you add it to the cluster.

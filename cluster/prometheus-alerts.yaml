# Prometheus alert rules for the members of a gulpd store, and for the platform. Name this file under `rule_files:` in
# prometheus.yml, and scrape each cluster as a job of its own.
# The pages that the descriptions name are in docs/, or in /usr/share/doc/gulpd/.
groups:
  - name: gulpd-availability
    rules:
      - alert: GulpdNoLeader
        expr: etcd_server_has_leader == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has no leader and cannot write."
          description: Start the voters that are down, or fix the network between them.
      - alert: GulpdMemberUnreachable
        expr: count by (job, Remote) (etcd_network_active_peers == 0)
        for: 3m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} of the members cannot reach member {{ $labels.Remote }}."
          description: "`gulpctl member list` has its name. Start it, or replace it."
      - alert: GulpdMemberSick
        expr: gulpd_member_sick == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} falls behind the other members and serves no clients."
          description: Its log says why. Check its disk, its CPU and its network.
      - alert: GulpdLeaderChangesOften
        expr: max by (job) (increase(etcd_server_leader_changes_seen_total[15m])) > 4
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The leader has changed more than four times in 15 minutes.
          description: Look for a slow disk or link, and raise --election-timeout if it cannot be faster.
      - alert: GulpdRequestsFail
        expr: |
          sum by (job, instance) (rate(grpc_server_handled_total{grpc_service=~"etcdserverpb.*", grpc_type="unary",
            grpc_code=~"Unavailable|DeadlineExceeded|Internal|DataLoss"}[5m]))
          / sum by (job, instance) (rate(grpc_server_handled_total{grpc_service=~"etcdserverpb.*", grpc_type="unary"}[5m])) > 0.05
        for: 10m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} fails {{ $value | humanizePercentage }} of its requests."
          description: Read that member's log.
      - alert: GulpdSelfRepairBlocked
        expr: gulpd_self_repair_state{state="blocked"} == 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: Self-repair cannot replace a voter.
          description: "`gulpctl member voters` says why; see self-repair.md."
      - alert: GulpdVoterReplaced
        expr: increase(gulpd_self_repairs_total{outcome="replaced"}[1h]) > 0
        labels: {severity: info}
        annotations:
          summary: Self-repair has replaced a voter.
          description: "`gulpctl get --prefix /gulp/repairs/` says which one and why. Check the disk and memory of a damaged one."

  - name: gulpd-data
    rules:
      - alert: GulpdCorruptAlarm
        expr: max by (job, member) (gulpd_alarm{alarm="CORRUPT"}) == 1
        labels: {severity: critical}
        annotations:
          summary: "Member {{ $labels.member }} has the CORRUPT alarm."
          description: Replace that member, unless self-repair does; see Corruption in self-repair.md.
      - alert: GulpdMembersDisagree
        expr: gulpd_corruption_split == 1
        labels: {severity: critical}
        annotations:
          summary: The members' data differs, and no quorum agrees.
          description: Clients may get wrong answers. See Corruption in self-repair.md.
      - alert: GulpdStoreFull
        expr: max by (job) (gulpd_alarm{alarm="NOSPACE"}) == 1
        labels: {severity: critical}
        annotations:
          summary: The store has used up its quota and refuses writes.
          description: See A full store in recovery.md.
      - alert: GulpdStoreNearlyFull
        expr: etcd_mvcc_db_total_size_in_bytes / (etcd_server_quota_backend_bytes > 0) > 0.8
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} uses {{ $value | humanizePercentage }} of its quota."
          description: Compact and defragment, or raise --quota-backend-bytes.
      - alert: GulpdBackupsFail
        expr: increase(gulpd_backup_failures_total[2h]) > 0 and increase(gulpd_backups_total[2h]) == 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has tried in vain to write a backup."
          description: Its log has the reason. Check the space and the permissions of --backup-dir.

  - name: gulpd-security
    rules:
      - alert: GulpdCertificateExpires
        expr: gulpd_tls_certificate_expiry_timestamp_seconds - time() < 14 * 86400
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The {{ $labels.listener }} certificate of {{ $labels.instance }} expires within 14 days."
          description: Replace its files. gulpd reads them again without a restart.
      - alert: GulpdRejectsPeers
        expr: rate(gulpd_tls_rejected_connections_total{listener="peer"}[5m]) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} keeps rejecting connections on its peer port."
          description: Its log has the address and the reason, under `rejected connection`.
      - alert: GulpdLoginsFail
        expr: sum by (job) (rate(gulpd_logins_total{outcome="refused"}[5m])) > 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: More than one login a second has a wrong name or password.
          description: Look for a client with an old password, or for somebody who guesses.

  - name: gulpd-resources
    rules:
      - alert: GulpdSlowDisk
        expr: histogram_quantile(0.99, rate(etcd_disk_wal_fsync_duration_seconds_bucket[5m])) > 0.25
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The disk of {{ $labels.instance }} takes more than 250 ms for one sync in a hundred."
          description: Give the log a faster disk, or one of its own (--wal-dir).
      - alert: GulpdSlowLink
        expr: histogram_quantile(0.99, rate(etcd_network_peer_round_trip_time_seconds_bucket[5m])) > 0.2
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Round trips from {{ $labels.instance }} to member {{ $labels.To }} take more than 200 ms."
          description: Fix the link, or raise --heartbeat-interval and --election-timeout.
      - alert: GulpdFewFileDescriptors
        expr: process_open_fds / process_max_fds > 0.8 and etcd_server_has_leader
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} uses {{ $value | humanizePercentage }} of its file descriptors."
          description: Find the client that opens so many connections, or raise the limit of open files.

  # These read a gateway's /v2/metrics: see operate/monitoring.md.
  - name: megam-platform
    rules:
      - alert: MegamUnreachable
        expr: up{job="megam"} == 0
        for: 3m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} gives no metrics, so its ingress nodes, its gateways or its store are down."
          description: Run megam status, and see operate/troubleshooting.md if that gets no answer.
      - alert: MegamNoEngine
        expr: megam_engines == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "No megamd leads, so nothing is healed and no incident is opened."
          description: Start megamd on a voter.
      - alert: MegamIncident
        expr: megam_incident_open{silenced="false"} == 1
        labels: {severity: critical}
        annotations:
          summary: "Incident {{ $labels.incident }} is open: {{ $labels.kind }} {{ $labels.name }}."
          description: "megam incidents show {{ $labels.incident }} has the cause and the next step."
      - alert: MegamBrake
        expr: megam_brake == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "More than half of the nodes seem dead, so nothing is moved."
          description: Bring them back, or forget the lost ones. See operate/recovery.md.
      - alert: MegamChannelFails
        expr: megam_channel_failing == 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "The channel {{ $labels.channel }} does not accept messages."
          description: megam notify has the reason.

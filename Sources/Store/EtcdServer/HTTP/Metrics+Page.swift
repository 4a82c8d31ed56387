import GRPC
import Replica

extension Metrics {
    /// Returns the `/metrics` page, with etcd's names and help texts.
    func page(_ status: MemberStatus, _ overview: MemberOverview, memberID: String, quota: SpaceQuota) -> String {
        var page = MetricsPage()
        addServer(to: &page, status, memberID: memberID, quota: quota)
        addHealth(to: &page, status, overview)
        addStore(to: &page, status)
        addInternals(to: &page)
        addCorruptionChecks(to: &page)
        addSecurity(to: &page)
        addDisk(to: &page)
        addSnapshots(to: &page)
        addNetwork(to: &page, memberID: memberID)
        addCallTimes(to: &page)

        addCalls(to: &page)
        addition.withLock { $0 }?(&page)
        page.addProcess()
        return page.text
    }

    private func addHealth(to page: inout MetricsPage, _ status: MemberStatus, _ overview: MemberOverview) {
        page.add(
            "gulpd_member_sick", .gauge, "1 while this member is sick and sends its clients to the others.",
            status.sickness == nil ? 0 : 1)
        page.add(
            "gulpd_peer_sick", .gauge, "On the leader: 1 for each voter that it finds sick.",
            overview.members.compactMap { member in
                overview.sickVoters[member.id].map {
                    ([("id", member.id.hexText), ("name", member.name), ("reason", $0.sickness.rawValue)], 1)
                }
            })
    }

    private func addServer(to page: inout MetricsPage, _ status: MemberStatus, memberID: String, quota: SpaceQuota) {
        page.add(
            "etcd_cluster_version", .gauge,
            "Which version is running. 1 for 'cluster_version' label with current cluster version",
            [
                (
                    [
                        (
                            "cluster_version",
                            status.etcdClusterVersion.split(separator: ".").prefix(2).joined(separator: ".")
                        )
                    ], 1
                )
            ])
        page.add(
            "etcd_server_version", .gauge,
            "Which version is running. 1 for 'server_version' label with current version.",
            [([("server_version", VersionText.etcd)], 1)])
        page.add(
            "etcd_server_id", .gauge,
            "Server or member ID in hexadecimal format. 1 for 'server_id' label with current ID.",
            [([("server_id", memberID)], 1)])
        page.add(
            "etcd_server_has_leader", .gauge, "Whether or not a leader exists. 1 is existence, 0 is not.",
            status.leadership.leader == .none ? 0 : 1)
        page.add(
            "etcd_server_is_leader", .gauge, "Whether or not this member is a leader. 1 if is, 0 otherwise.",
            status.leadership.isLeader ? 1 : 0)
        page.add(
            "etcd_server_is_learner", .gauge, "Whether or not this member is a learner. 1 if is, 0 otherwise.",
            status.isLearner ? 1 : 0)
        page.add(
            "etcd_server_leader_changes_seen_total", .counter, "The number of leader changes seen.",
            status.leaderChanges)
        page.add(
            "etcd_server_proposals_committed_total", .gauge, "The total number of consensus proposals committed.",
            status.committed.rawValue)
        page.add(
            "etcd_server_proposals_applied_total", .gauge, "The total number of consensus proposals applied.",
            status.applied.rawValue)
        page.add(
            "etcd_server_proposals_pending", .gauge, "The current number of pending proposals to commit.",
            proposalsPending.load(ordering: .relaxed))
        page.add(
            "etcd_server_proposals_failed_total", .counter, "The total number of failed proposals seen.",
            proposalsFailed.load(ordering: .relaxed))
        page.add(
            "etcd_server_slow_apply_total", .counter,
            "The total number of slow apply requests (likely overloaded from slow disk).",
            slowApplies.load(ordering: .relaxed))
        page.add(
            "etcd_server_apply_duration_seconds", "The latency distributions of v2 apply called by backend.",
            applies.labelled)
        page.add(
            "etcd_server_slow_read_indexes_total", .counter,
            "The total number of pending read indexes not in sync with leader's or timed out read index requests.",
            unconfirmedReads.load(ordering: .relaxed))
        page.add(
            "etcd_server_heartbeat_send_failures_total", .counter,
            "The total number of leader heartbeat send failures (likely overloaded from slow disk).",
            lateHeartbeats.load(ordering: .relaxed))
        page.add(
            "etcd_server_snapshot_apply_in_progress_total", .gauge,
            "1 if the server is applying the incoming snapshot. 0 if none.",
            isInstalling.load(ordering: .relaxed) ? 1 : 0)
        page.add(
            "etcd_server_quota_backend_bytes", .gauge, "Current backend storage quota size in bytes.",
            quota.limit ?? 0)
        page.add(
            "etcd_server_health_success", .counter, "The total number of successful health checks",
            healthSuccesses.load(ordering: .relaxed))
        page.add(
            "etcd_server_health_failures", .counter, "The total number of failed health checks",
            healthFailures.load(ordering: .relaxed))
        // etcd has no such metric. It is added because an alarm stops writes, or a member.
        let quarantined = store.figures.withLock { $0.quarantinedMembers }.map { Alarm(.corrupt, member: $0) }
        let alarms = status.alarms + quarantined.filter { !status.alarms.contains($0) }
        page.add(
            "gulpd_alarm", .gauge, "An active alarm: 1 for each member and kind, which are the labels.",
            alarms.map { ([("member", MemberID($0.member).hexText), ("alarm", $0.kind.etcdName)], 1) })
    }

    private func addSnapshots(to page: inout MetricsPage) {
        page.add(
            "gulpd_snapshot_streams", .gauge, "The snapshots that are being sent to clients.",
            snapshots.streams.load(ordering: .relaxed))
        guard snapshots.makesBackups.load(ordering: .relaxed) else { return }
        page.add(
            "gulpd_backups_total", .counter, "The backups that were written and read back.",
            snapshots.backups.load(ordering: .relaxed))
        page.add(
            "gulpd_backup_failures_total", .counter, "The failed attempts to write a backup or to delete an old one.",
            snapshots.backupFailures.load(ordering: .relaxed))
        page.add(
            "gulpd_backup_last_success_timestamp_seconds", .gauge, "The time of the newest backup; 0 for none.",
            snapshots.lastBackupTime.load(ordering: .relaxed))
    }

    private func addStore(to page: inout MetricsPage, _ status: MemberStatus) {
        let counts = appliedCounts
        page.add("etcd_mvcc_put_total", .counter, "Total number of puts seen by this member.", counts.puts)
        page.add("etcd_mvcc_delete_total", .counter, "Total number of deletes seen by this member.", counts.deletes)
        page.add(
            "etcd_mvcc_txn_total", .counter, "Total number of txns seen by this member.",
            counts.commands[.transaction, succeeded: true])
        page.add(
            "etcd_mvcc_range_total", .counter, "Total number of ranges seen by this member.",
            reads.load(ordering: .relaxed))
        page.add(
            "etcd_mvcc_db_total_size_in_bytes", .gauge,
            "Total size of the underlying database physically allocated in bytes.", status.databaseBytes)
        page.add(
            "etcd_mvcc_db_total_size_in_use_in_bytes", .gauge,
            "Total size of the underlying database logically in use in bytes.", status.databaseBytesInUse)
        page.add(
            "etcd_mvcc_hash_duration_seconds", "The latency distribution of storage hash operation.", hashes)
        page.add(
            "etcd_mvcc_hash_rev_duration_seconds",
            "The latency distribution of storage hash by revision operation.", revisionHashes)
        page.add("etcd_debugging_mvcc_keys_total", .gauge, "Total number of keys.", status.keys)
        page.add(
            "etcd_debugging_mvcc_current_revision", .gauge, "The current revision of store.", status.revision)
        page.add(
            "etcd_debugging_mvcc_compact_revision", .gauge, "The revision of the last compaction in store.",
            max(0, status.compactedRevision))
        page.add(
            "etcd_debugging_mvcc_watcher_total", .gauge, "Total number of watchers.", watchers.load(ordering: .relaxed))
        page.add(
            "etcd_debugging_mvcc_watch_stream_total", .gauge, "Total number of watch streams.",
            watchStreams.load(ordering: .relaxed))
        page.add(
            "etcd_debugging_mvcc_events_total", .counter, "Total number of events sent by this member.",
            eventsDelivered.load(ordering: .relaxed))
        page.add(
            "etcd_debugging_lease_granted_total", .counter, "The total number of granted leases.",
            counts.commands[.leaseGrant, succeeded: true])
        page.add(
            "etcd_debugging_lease_revoked_total", .counter, "The total number of revoked leases.",
            counts.commands[.leaseRevoke, succeeded: true])
        page.add(
            "etcd_debugging_lease_renewed_total", .counter, "The number of renewed leases seen by the leader.",
            leasesRenewed.load(ordering: .relaxed))
        page.add(
            "etcd_debugging_server_lease_expired_total", .counter, "The total number of expired leases.",
            leasesExpired.load(ordering: .relaxed))
    }

    private func addDisk(to page: inout MetricsPage) {
        page.add(
            "etcd_disk_wal_fsync_duration_seconds", "The latency distributions of fsync called by WAL.", logSyncs)
        page.add(
            "etcd_disk_backend_commit_duration_seconds", "The latency distributions of commit called by backend.",
            stateCommits)
        page.add(
            "etcd_disk_wal_write_bytes_total", .gauge, "Total number of bytes written in WAL.",
            logBytes.load(ordering: .relaxed))
        page.add(
            "etcd_disk_backend_defrag_duration_seconds", "The latency distribution of backend defragmentation.",
            defragmentations)
        page.add(
            "etcd_disk_defrag_inflight", .gauge,
            "Whether or not defrag is active on the member. 1 means active, 0 means not.",
            isDefragmenting.load(ordering: .relaxed) ? 1 : 0)
    }

    private func addNetwork(to page: inout MetricsPage, memberID: String) {
        page.add(
            "etcd_network_client_grpc_received_bytes_total", .counter,
            "The total number of bytes received from grpc clients.", calls.reduce(0) { $0 + $1.receivedBytes })
        page.add(
            "etcd_network_client_grpc_sent_bytes_total", .counter, "The total number of bytes sent to grpc clients.",
            calls.reduce(0) { $0 + $1.sentBytes })
        let peers = peers.map { (name: $0.0.hexText, statistics: $0.1) }
        page.add(
            "etcd_network_known_peers", .gauge, "The current number of known peers.",
            ([memberID] + peers.map(\.name)).map { ([("Local", memberID), ("Remote", $0)], 1) })
        page.add(
            "etcd_network_active_peers", .gauge, "The current number of active peer connections.",
            peers.map { ([("Local", memberID), ("Remote", $0.name)], $0.statistics.isConnected ? 1 : 0) })
        page.add(
            "etcd_network_disconnected_peers_total", .counter, "The total number of disconnected peers.",
            peers.map { ([("Local", memberID), ("Remote", $0.name)], $0.statistics.disconnections) })
        page.add(
            "etcd_network_peer_sent_bytes_total", .counter, "The total number of bytes sent to peers.",
            peers.map { ([("To", $0.name)], $0.statistics.sentBytes) })
        page.add(
            "etcd_network_peer_received_bytes_total", .counter, "The total number of bytes received from peers.",
            peers.map { ([("From", $0.name)], $0.statistics.receivedBytes) })
        page.add(
            "etcd_network_peer_sent_failures_total", .counter, "The total number of send failures from peers.",
            peers.map { ([("To", $0.name)], $0.statistics.droppedMessages) })
        page.add(
            "etcd_network_peer_round_trip_time_seconds", "Round-Trip-Time histogram between peers",
            roundTrips.labelled)
    }

    private func addCallTimes(to page: inout MetricsPage) {
        guard let times = callTimes.withLock({ $0 }) else { return }
        page.add(
            "etcd_server_range_duration_seconds", "The latency distributions of txn.Range",
            [([("success", "false")], times.failedRanges), ([("success", "true")], times.ranges)])
        page.add(
            "grpc_server_handling_seconds", "The latency distributions of gRPC calls, until their end.",
            zip(APITable.methods.indices, times.handling).map { (Self.labels(ofMethod: $0), $1) })
    }

    private static func labels(ofMethod index: Int) -> [(String, String)] {
        let method = APITable.methods[index]
        let names = method.path.split(separator: "/").map(String.init)
        let type =
            switch (method.isClientStream, method.isServerStream) {
            case (true, _): "bidi_stream"
            case (false, true): "server_stream"
            case (false, false): "unary"
            }
        return [("grpc_method", names[1]), ("grpc_service", names[0]), ("grpc_type", type)]
    }

    /// The counters of Go's gRPC middleware, which etcd's dashboards read.
    package func addCalls(to page: inout MetricsPage) {
        typealias Sample = ([(String, String)], UInt64)
        var (started, handled, received, sent) = ([Sample](), [Sample](), [Sample](), [Sample]())
        let loops = calls
        for index in APITable.methods.indices {
            let totals = loops.map { $0.totals(of: index) }
            let labels = Self.labels(ofMethod: index)
            started.append((labels, totals.reduce(0) { $0 + $1.started }))
            received.append((labels, totals.reduce(0) { $0 + $1.received }))
            sent.append((labels, totals.reduce(0) { $0 + $1.sent }))
            // Codes that never occurred are listed too, because `rate` misses the first failures of a new series.
            for code in GRPCStatus.Code.allCases {
                let count = totals.reduce(0) { $0 + ($1.handled[code] ?? 0) }
                handled.append(([("grpc_code", code.name)] + labels, count))
            }
        }
        addClientVersions(to: &page)
        page.add("grpc_server_started_total", .counter, "Total number of RPCs started on the server.", started)
        page.add(
            "grpc_server_handled_total", .counter,
            "Total number of RPCs completed on the server, regardless of success or failure.", handled)
        page.add(
            "grpc_server_msg_received_total", .counter, "Total number of RPC stream messages received on the server.",
            received)
        page.add(
            "grpc_server_msg_sent_total", .counter, "Total number of gRPC stream messages sent by the server.", sent)
    }

    private func addClientVersions(to page: inout MetricsPage) {
        var counts: [String: [String: UInt64]] = [:]
        for (index, method) in APITable.methods.enumerated() {
            let type = method.isClientStream || method.isServerStream ? "stream" : "unary"
            for loop in calls { counts[type, default: [:]].merge(loop.started(index), uniquingKeysWith: +) }
        }
        let samples = counts.sorted { $0.key < $1.key }.flatMap { type, counts in
            counts.sorted { $0.key < $1.key }.map { version, count in
                ([("client_api_version", version.isEmpty ? "unknown" : version), ("type", type)], count)
            }
        }
        page.add(
            "etcd_server_client_requests_total", .counter,
            "The total number of client requests per client version.", samples)
    }
}

import Replica

/// The families that few dashboards read. docs/operate/monitoring.md lists those of etcd that mean nothing here.
extension Metrics {
    func addInternals(to page: inout MetricsPage) {
        let figures = store.figures.withLock { $0 }
        page.add("etcd_debugging_auth_revision", .gauge, "The current revision of auth store.", figures.authRevision)
        page.addHistogram(
            "etcd_debugging_lease_ttl_total", "Bucketed histogram of lease TTLs.", firstBound: 1,
            buckets: figures.totals.leasesByTTL, sum: Double(figures.totals.leaseSeconds))
        page.add(
            "etcd_debugging_mvcc_range_total", .counter, "Total number of ranges seen by this member.",
            reads.load(ordering: .relaxed))
        page.add(
            "etcd_debugging_mvcc_slow_watcher_total", .gauge, "Total number of unsynced slow watchers.",
            figures.slowWatches)
        page.add(
            "etcd_debugging_mvcc_total_put_size_in_bytes", .gauge,
            "The total size of put kv pairs seen by this member.", figures.totals.putBytes)
        page.add(
            "etcd_mvcc_db_open_read_transactions", .gauge, "The number of currently open read transactions",
            figures.openViews)
        page.add(
            "etcd_server_learner_promote_successes", .counter,
            "The total number of successful learner promotions while this member is leader.",
            promotions.load(ordering: .relaxed))
        // A read survives a change of the leader here, so it fails only when its time is up.
        page.add(
            "etcd_server_read_indexes_failed_total", .counter, "The total number of failed read indexes seen.",
            unconfirmedReads.load(ordering: .relaxed))
        addCompactions(to: &page, removedRecords: figures.totals.compactedRecords)
        page.add("etcd_disk_wal_write_duration_seconds", "The latency distributions of write called by WAL.", logWrites)
        page.add(
            "etcd_debugging_snap_save_total_duration_seconds",
            "The total latency distributions of save called by snapshot.", stateFlushes)
        page.add(
            "etcd_disk_backend_snapshot_duration_seconds", "The latency distribution of backend snapshots.",
            snapshots.sent)
        page.add(
            "etcd_snap_db_save_total_duration_seconds", "The total latency distributions of v3 snapshot save",
            snapshots.received)
    }

    private func addCompactions(to page: inout MetricsPage, removedRecords: Int) {
        page.add(
            "etcd_debugging_mvcc_db_compaction_keys_total", .counter, "Total number of db keys compacted.",
            removedRecords)
        page.add(
            "etcd_debugging_mvcc_db_compaction_last", .gauge,
            "The unix time of the last db compaction. Resets to 0 on start.",
            store.lastCompactionTime.load(ordering: .relaxed))
        page.add(
            "etcd_debugging_mvcc_db_compaction_pause_duration_milliseconds",
            "Bucketed histogram of db compaction pause duration.", inMilliseconds: store.compactionPauses)
        page.add(
            "etcd_debugging_mvcc_db_compaction_total_duration_milliseconds",
            "Bucketed histogram of db compaction total duration.", inMilliseconds: store.compactions)
    }

    func addCorruptionChecks(to page: inout MetricsPage) {
        page.add(
            "gulpd_corruption_checks_total", .counter,
            "The comparisons of the members' hashes that this member has led, by outcome.",
            CorruptionMetrics.Outcome.allCases.map { ([("outcome", $0.rawValue)], corruption.total($0)) })
        page.add(
            "gulpd_corruption_split", .gauge, "1 on the leader while the members' data differs and no quorum agrees.",
            corruption.isSplit.load(ordering: .relaxed) ? 1 : 0)
    }
}

extension MetricsPage {
    /// The histogram's bounds must double.
    fileprivate mutating func add(_ name: String, _ help: String, inMilliseconds histogram: DurationHistogram) {
        let counts = histogram.current
        addHistogram(
            name, help, firstBound: Int(histogram.bounds[0] / 1_000_000), buckets: counts.buckets,
            sum: Double(counts.sumNanoseconds) / 1e6)
    }
}

import AnalyticsModel
import EtcdClient
import LaunchModel
import Logging
import Prometheus

/// # Analytics: collects the logs and metrics of all agents, and answers queries about them
///
/// ```
///  store ── nodes ──► NodeFollower ─┬─ LineIntake ───┐
///    ▲                (one a node)  └─ SampleIntake ─┴─► AnalyticsArchive ◄── routes ◄── AnalyticsClient
///    └── Announcement                                          └──► OTLPExport
/// ```
///
/// The agents are the buffer: an agent sends more only when the last lines are stored. So a slow or full disk costs no
/// memory, and after any failure a follower starts again from the archive's bookmarks.
public final class Analytics: Sendable {
    /// The newest figures of all nodes and instances.
    public let newest = NewestSamples()
    public let store: EtcdClient
    let archive: AnalyticsArchive
    let export: OTLPExport
    let token: AccessToken
    let status: Status
    let logger: Logger

    /// Opens the data directory. It does not wait for the store.
    package init(store: EtcdClient, directory: String, retention: Retention, receivers: [Receiver], logger: Logger)
        throws
    {
        self.store = store
        self.logger = logger
        archive = try AnalyticsArchive(
            directory: directory, retention: retention, exported: receivers.map(\.signal.kind), logger: logger)
        export = OTLPExport(receivers, archive: archive, logger: logger)
        token = try AccessToken(file: "\(directory)/token")
        status = Status(logger: logger)
    }

    /// Announces `address` in the store and follows the agents, until the task is cancelled.
    ///
    /// - Parameter takeOverDelay: how long it waits for another analytics that has stopped.
    public func run(advertising address: String, takeOverDelay: Duration = .zero) async {
        let record = AnalyticsRecord(address: address, token: token.text)
        await withDiscardingTaskGroup { group in
            group.addTask { [self] in
                await Announcement(store: store, record: record, status: status, takeOverDelay: takeOverDelay).hold {
                    await self.followNodes()
                }
            }
            group.addTask { [export] in await export.run() }
            while !Task.isCancelled {
                await status.attempt(.retention) { try await archive.tidy() }
                try? await Task.sleep(for: .seconds(5))
            }
        }
    }

    /// Takes the record of an analytics that has stopped out of the store. Returns false if one runs.
    public static func retire(from store: EtcdClient) async throws -> Bool {
        let removal = Transaction.if(.isAbsent(AnalyticsRecord.aliveKey)).then(.delete(.key(AnalyticsRecord.key)))
        return try await store.commit(removal, mayRepeat: true).succeeded
    }

    /// Adds the figures of the analytics itself.
    package func addMetrics(to page: inout MetricsPage) {
        let (nodes, counts) = (newest.nodes, status.counts)
        let figures: [(String, MetricsPage.Kind, String, Int)] = [
            ("lines_total", .counter, "Lines collected.", counts.lines),
            ("gaps_total", .counter, "Times that a node deleted lines before they were collected.", counts.gaps),
            ("archive_bytes", .gauge, "The size of the archive.", Int(archive.bytes)),
            (
                "oldest_line_seconds", .gauge, "The time of the oldest line, since 1970.",
                Int((archive.oldestLine ?? .now).milliseconds / 1_000)
            ),
            ("agents_followed", .gauge, "Agents that answer.", nodes.count(where: \.isReachable)),
            ("agents_away", .gauge, "Agents that do not answer.", nodes.count { !$0.isReachable }),
            ("working", .gauge, "1 while it is announced and can write its archive.", status.complaint == nil ? 1 : 0),
        ]
        for (name, kind, help, value) in figures { page.add("megam_analytics_" + name, kind, help, value) }
        export.addMetrics(to: &page)
    }

    /// Keeps one follower for each node's record.
    private func followNodes() async {
        var followers: [String: (address: String, task: Task<Void, Never>)] = [:]
        func follow(_ records: [String: NodeRecord]) async {
            let outdated = followers.filter { records[$0.key]?.agentAddress != $0.value.address }
            for follower in outdated.values { follower.task.cancel() }
            // Wait until each cancelled follower has exited, so that the node's next follower sees its last write to the
            // archive.
            for node in outdated.keys { await followers.removeValue(forKey: node)?.task.value }
            newest.setRecords(records)
            for (node, record) in records where followers[node] == nil {
                let follower = NodeFollower(node: node, address: record.agentAddress, analytics: self)
                followers[node] = (record.agentAddress, Task { await follower.run() })
            }
        }
        var records: [String: NodeRecord] = [:]
        func note(_ kv: KeyValue) {
            guard case .node(let node) = StoreKey(key: kv.key) else { return }
            // A deleted key has no value, so decoding fails and the assignment of nil removes the node.
            records[node] = try? NodeRecord(json: kv.value)
            // A worker writes its own record, and must not export its figures as another node's.
            records[node]?.name = node
        }
        try? await StoreFollower(store, of: "the nodes", logger: logger).run { read in
            let stored = try await read.keys(in: .prefix(Keys.nodes))
            records = [:]
            for kv in stored { note(kv) }
            await follow(records)
            return [.prefix(Keys.nodes)]
        } events: { events in
            for event in events { note(event.kv) }
            await follow(records)
        }
        await follow([:])
    }
}

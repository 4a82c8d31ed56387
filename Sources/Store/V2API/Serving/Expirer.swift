import EtcdClient
import Logging
import Synchronization

/// Removes the nodes whose TTL is over. Each voter with `--enable-v2` runs one, as a client of its own member.
///
/// A TTL counts on the monotonic clock from when this member sees the write, so a wrong wall clock ends no node early.
/// Only the nodes that it finds at its start go by their stored time. All voters count, so a new leader extends nothing.
package final class Expirer: Sendable {
    private let task: Task<Void, Never>

    package init(
        of service: V2Service, endpoint: String, logger: Logger, isLeader: @escaping @Sendable () -> Bool
    ) {
        task = Task {
            do {
                let client = try EtcdClient(endpoints: [endpoint])
                await Countdown(service: service, client: client, isLeader: isLeader).run(logger: logger)
                await client.close()
            } catch {
                logger.error("the TTLs of v2 keys are not counted", metadata: ["error": "\(error)"])
            }
        }
    }

    package func stop() async {
        task.cancel()
        await task.value
    }
}

/// Follows all TTLs, and removes the nodes that are due.
private final class Countdown: Sendable {
    /// A follower gives its leader this long. It steps in if the leader runs without `--enable-v2`.
    private static let followerDelayMilliseconds: Int64 = 2000
    private static let removalsAtOnce = 128

    private let service: V2Service
    private let client: EtcdClient
    private let isLeader: @Sendable () -> Bool
    private let timers = Mutex(Timers())
    private let start = ContinuousClock.now

    init(service: V2Service, client: EtcdClient, isLeader: @escaping @Sendable () -> Bool) {
        self.service = service
        self.client = client
        self.isLeader = isLeader
    }

    private var elapsedMilliseconds: Int64 { Int64(start.duration(to: .now) / .milliseconds(1)) }

    /// Runs until the task is cancelled.
    func run(logger: Logger) async {
        try? await StoreFollower(client, of: "the TTLs of v2 keys", logger: logger, longestPause: .seconds(2)).run {
            read in
            timers.withLock { $0 = Timers() }
            try await count(service.tree, in: read)
            try await countAssemblies(in: read)
            return [service.tree.subtree(.root), .prefix(Tree.assemblies)]
        } events: { events in
            apply(events)
        } companion: {
            try await self.removeDueNodes()
        }
    }

    // MARK: Counting

    private func tree(of key: [UInt8]) -> Tree? {
        guard let assembly = Tree.assembly(of: key) else { return service.tree }
        return Tree(assembly: assembly.text)
    }

    private func count(_ tree: Tree, in read: StoreRead) async throws {
        try await read.eachPage(of: tree.subtree(.root)) { page in
            let now = wallMilliseconds()
            for record in page {
                guard let node = tree.node(of: record), let lifetime = node.lifetime else { continue }
                startTimer(record.key, node, milliseconds: lifetime.remainingMilliseconds(nowMilliseconds: now))
            }
        }
    }

    /// Steps from one assembly to the next, and so reads none of their other keys.
    private func countAssemblies(in read: StoreRead) async throws {
        var unread = KeyRange.prefix(Tree.assemblies)
        var options = GetOptions()
        options.revision = read.revision
        options.limit = 1
        options.keysOnly = true
        while let key = try await client.get(unread, options: options).first?.key, let name = Tree.assembly(of: key) {
            let folder = Array(Tree.assemblies.utf8) + name + [.slash]
            let isInFolder = key.starts(with: folder)
            if isInFolder, let tree = tree(of: key) { try await count(tree, in: read) }
            unread.key = isInFolder ? KeyRange.prefix(folder).end : key + [0]
        }
    }

    private func apply(_ events: [WatchEvent]) {
        for event in events {
            guard let node = tree(of: event.kv.key)?.node(of: event.kv) else { continue }
            if node.action == .expire { service.statistics.countExpiry() }
            if let lifetime = node.lifetime {
                startTimer(event.kv.key, node, milliseconds: lifetime.seconds * 1000)
            } else {
                timers.withLock { $0.stop(event.kv.key) }
            }
        }
    }

    private func startTimer(_ key: [UInt8], _ node: Node, milliseconds: Int64) {
        var node = node
        node.value = []
        let timer = Timers.Timer(key: key, node: node, dueMilliseconds: elapsedMilliseconds + milliseconds)
        timers.withLock { $0.start(timer) }
    }

    // MARK: Removing

    private func removeDueNodes() async throws {
        while true {
            let now = elapsedMilliseconds - (isLeader() ? 0 : Self.followerDelayMilliseconds)
            let due = timers.withLock { $0.due(at: now, limit: Self.removalsAtOnce) }
            let hasRemovedAny = await withTaskGroup(of: Bool.self) { group in
                for timer in due { group.addTask { (try? await self.remove(timer)) != nil } }
                return await group.reduce(false) { $0 || $1 }
            }
            if !hasRemovedAny { try await Task.sleep(for: .milliseconds(Timers.slotMilliseconds)) }
        }
    }

    /// The compare spares a node that was written again, and lets only one voter remove it.
    private func remove(_ timer: Timers.Timer) async throws {
        func remove(in tree: Tree, markedAs action: Action?) async throws {
            let transaction = Transaction.if(.modRevision(.key(timer.key), .equal, timer.node.modifiedIndex))
                .then(Change.removal(of: timer.node, in: tree, markedAs: action))
            _ = try await client.commit(transaction, mayRepeat: true)
        }
        if let tree = tree(of: timer.key) {
            do {
                try await remove(in: tree, markedAs: .expire)
            } catch let error as EtcdError where error.reason == .noSpace {
                try await remove(in: tree, markedAs: nil)
            }
        }
        timers.withLock { $0.finish(timer) }
    }
}

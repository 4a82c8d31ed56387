// Replication lets several gateways share a SQLite database through a secure cluster's store.
//
//     write ─▶ rehearse on the file, roll back ─▶ append its statements to the log, by compare-and-swap ─┐
//     read ──▶ catch up with the log ─▶ the file ◀── replay ◀────────────────────────────────────────────┘
//
// The file changes only by replays, so it is always a prefix of the log, whenever a gateway dies.
// docs/contributing/decisions/accounts.md has the reasons.

import EtcdClient
import Logging
import Retry
import Synchronization

/// A gateway's part in a database that is shared through the store.
public enum SharingRole: String, Sendable {
    /// Puts its own database into a store that has none.
    case start
    /// Waits for the database that another gateway has put there.
    case join
}

/// Keeps one SQLite file equal to the log in the store.
final class Replication: Sendable {
    /// A write outlasts an election, and may carry a large entry of the catalogue.
    private static let writePatience = Duration.seconds(20)
    /// A change costs this much beside its statements.
    private static let changeOverheadBytes: Int64 = 300
    private static let leastBytesBetweenCheckpoints: Int64 = 256 << 10

    private let role: SharingRole
    private let file: ReplicaFile
    private let log: ChangeLog
    private let logger: Logger
    private let turns = Turns()
    /// The mark of the last change that this gateway has made. The author of the newest change writes the checkpoint.
    private let ownMark = Mutex<String?>(nil)
    /// The checkpoint that has last replaced the file's rows.
    let lastLoaded = Mutex<Place?>(nil)

    init(_ role: SharingRole, of pool: ConnectionPool, store: EtcdClient, logger: Logger) {
        self.role = role
        self.logger = logger
        file = ReplicaFile(pool: pool)
        log = ChangeLog(store: store)
    }

    /// Returns when the file has every change that was acknowledged before the call.
    func catchUp(patience: Duration) async throws {
        if let own = try await file.place(), try await log.tail(from: own.position, limit: 2).head?.place == own {
            return
        }
        _ = try await turns.take(within: patience) { try await self.follow() }
    }

    /// Returns when the store has the change. The body runs again if another gateway was quicker.
    func write<T: Sendable>(_ body: @escaping @Sendable (Transaction) throws -> T) async throws -> T {
        let deadline = ContinuousClock.now + Self.writePatience
        return try await turns.take(within: Self.writePatience) { [self] in
            var pauses = BackOff(first: .milliseconds(4), longest: .milliseconds(100))
            var staged: ChangeLog.Staged?
            while .now < deadline {
                let tail = try await follow()
                guard let head = tail.head, let rehearsal = try await file.rehearse(at: head.place, body) else {
                    continue
                }
                if rehearsal.script.statements.isEmpty { return rehearsal.result }
                let change = try await log.stage(rehearsal.script.bytes, after: tail, reusing: staged)
                staged = change
                let next = head.place.next()
                let loggedBytes = head.loggedBytes &+ Int64(change.script.count) &+ Self.changeOverheadBytes
                if try await log.append(
                    change, at: next, loggedBytes: loggedBytes, after: tail, isExpendable: rehearsal.isExpendable)
                {
                    ownMark.withLock { $0 = next.mark }
                    // If this fails, the next call replays the change.
                    try? await file.replay([rehearsal.script], from: head.place, to: next)
                    return rehearsal.result
                }
                try await pauses.sleep(amongRivals: true)
            }
            throw SQLError.unavailable("other gateways keep changing it")
        }
    }

    /// Writes a checkpoint if the changes since the last one have half its size, and lets the store drop older changes.
    func shortenLog() async throws {
        guard let mark = ownMark.withLock({ $0 }), let own = try await file.place(), own.mark == mark else { return }
        let tail = try await log.tail(from: own.position, limit: 1)
        guard let change = tail.changes.first, change.place == own, let last = tail.checkpoint,
            change.loggedBytes &- last.loggedBytes > max(Self.leastBytesBetweenCheckpoints, last.bytes / 2)
        else { return }
        let (place, script) = try await file.dump()
        guard place.log == last.place.log, place.position > last.place.position else { return }
        try await log.addCheckpoint(script.bytes, at: place, loggedBytes: change.loggedBytes, after: tail)
    }

    /// Brings the file to the log's end, and returns that end.
    private func follow() async throws -> ChangeLog.Tail {
        // Each round makes progress, unless the store's records are damaged.
        for _ in 0..<10_000 {
            let own = try await file.place()
            let tail = try await log.tail(from: own?.position ?? 0, limit: 200)
            guard let own, tail.checkpoint != nil, tail.changes.first?.place == own else {
                try await align(own, with: tail)
                continue
            }
            guard tail.head == nil, let last = tail.changes.last else { return tail }
            do {
                var scripts: [Script] = []
                for change in tail.changes.dropFirst() { scripts.append(try await log.script(of: change)) }
                try await file.replay(scripts, from: own, to: last.place)
            } catch SQLError.failed(let reason) {
                // Somebody may have changed the file by hand, or by a gateway of release 0.3. One reload shows that.
                guard let checkpoint = tail.checkpoint, lastLoaded.withLock({ $0 }) != checkpoint.place else {
                    throw SQLError.unavailable("a change of another gateway does not fit (\(reason)); upgrade this one")
                }
                try await load(checkpoint, replacing: own)
            }
        }
        throw SQLError.unavailable("the store's log of changes has no end")
    }

    /// Takes one step when the log lacks the file's last change.
    private func align(_ own: Place?, with tail: ChangeLog.Tail) async throws {
        guard let checkpoint = tail.checkpoint else {
            if own != nil { return try await publish(over: tail) }
            guard role == .start else {
                throw SQLError.unavailable(
                    "the store has no accounts yet; give the gateway that has them --share-database start")
            }
            try await log.requireSealing()
            try await file.requireSmallCatalogue()
            // The mark comes first, so that a gateway that dies in between still knows the log as its own.
            return try await file.mark(.first())
        }
        if let own, own.log == checkpoint.place.log {
            // The file is ahead of the log, as after a restore of the store. Publish the file instead of loading the older
            // checkpoint, which could bring back a revoked key.
            if tail.changes.isEmpty { return try await publish(over: tail) }
        } else if try await file.isUsed() {
            throw SQLError.unusable(
                "it has accounts, and the store has other ones; move the file away to use those of the store")
        }
        try await load(checkpoint, replacing: own)
    }

    /// Replaces the file's rows with a checkpoint, and saves a copy of the file first. A file that is merely far behind
    /// cannot be told from a file with changes that a restore has cut from the log.
    private func load(_ checkpoint: ChangeLog.Entry, replacing own: Place?) async throws {
        var metadata: Logger.Metadata = ["position": "\(checkpoint.place.position)"]
        if let own { metadata["former-file"] = "\(try await file.saveCopy(named: own.mark))" }
        try await file.load(log.script(of: checkpoint), at: checkpoint.place, replacing: own)
        lastLoaded.withLock { $0 = checkpoint.place }
        logger.log(level: own == nil ? .info : .warning, "loaded the accounts from the store", metadata: metadata)
    }

    private func publish(over tail: ChangeLog.Tail) async throws {
        try await log.requireSealing()
        let (place, script) = try await file.dump()
        guard try await log.restart(with: script.bytes, at: place, over: tail) else { return }
        logger.info("put the accounts into the store", metadata: ["position": "\(place.position)"])
    }
}

import AccountModel
import EtcdClient
import Foundation
import LaunchModel
import Trust

/// A point in the history of a shared database.
struct Place: Record {
    /// Tells this database from those of other clusters.
    var log: String
    var position: Int64
    /// Tells this change from another that has had its position, before a restore of the store.
    var mark: String

    static func first() -> Place { Place(log: newName(), position: 1, mark: newName()) }
    static func newName() -> String { Cryptography.randomText(bytes: 12) }
    func next() -> Place { Place(log: log, position: position &+ 1, mark: Self.newName()) }
}

/// The shared database in the store: a checkpoint, and the changes since the one before it. All values are sealed.
struct ChangeLog: Sendable {
    /// The record of a change or of the checkpoint.
    struct Entry: Record {
        var place: Place
        /// The size of all changes so far.
        var loggedBytes: Int64
        /// The size of its script.
        var bytes: Int64
        /// The script, if it is in this record.
        var content: Data?
        /// Otherwise, the prefix of its pieces.
        var pieces: String?
    }

    /// The changes from some position on, as one read has found them.
    struct Tail: Sendable {
        var changes: [Entry]
        var checkpoint: Entry?
        fileprivate var start: Int64
        fileprivate var firstRevision: Int64
        fileprivate var checkpointRevision: Int64

        /// The change at that position, if it is the newest.
        var head: Entry? { changes.count == 1 ? changes.first : nil }
    }

    /// The script of a change that is not in the log yet.
    struct Staged: Sendable {
        let script: [UInt8]
        fileprivate let pieces: String?
        fileprivate let checkpointRevision: Int64
    }

    private enum Key {
        static let checkpoint = "/camp/accounts/checkpoint"
        /// Only these keys may use the reserve of a full store.
        static let changes = "/camp/accounts/changes/"
        /// A transaction that also puts this key cannot use that reserve.
        static let withoutReserve = "/camp/accounts/without-reserve"
        static let changePieces = "/camp/accounts/change-pieces/"
        static let checkpointPieces = "/camp/accounts/checkpoint-pieces/"

        static func numbered(_ prefix: String, _ number: Int64) -> String { prefix + String(format: "%019lld", number) }
        static func change(_ position: Int64) -> String { numbered(changes, position) }
        static func before(_ position: Int64, in prefix: String) -> KeyRange {
            .range(prefix, upTo: numbered(prefix, position))
        }
        static func changes(from position: Int64) -> KeyRange {
            KeyRange(key: Array(change(position).utf8), end: KeyRange.prefix(changes).end)
        }
    }

    /// Every gateway reads the newest record each second, so a larger script is kept beside it.
    private static let mostInlineBytes = 8 << 10
    private static let pieceBytes = 512 << 10
    private static let readTimeout = Duration.seconds(3)
    private static let writeTimeout = Duration.seconds(10)

    let store: EtcdClient

    /// Throws unless the store's values are sealed, because the rows have hashes of passwords.
    func requireSealing() async throws {
        let id = try await reachingStore { store.usesTLS ? try await store.sealer?.currentKeyID(by: store) : nil }
        if id == nil {
            throw SQLError.unusable("only a secure cluster shares it; use PostgreSQL, or run gulpctl secure")
        }
    }

    func tail(from position: Int64, limit: Int64) async throws -> Tail {
        var options = GetOptions()
        options.limit = limit
        let result = try await reachingStore {
            try await store.commit(
                .if([]).then(.get(Key.changes(from: position), options: options), .get(.key(Key.checkpoint))),
                timeout: Self.readTimeout)
        }
        let (changes, checkpoint) = (result.get(0)?.kvs ?? [], result.get(1)?.first)
        return Tail(
            changes: try changes.map(Self.entry), checkpoint: try checkpoint.map(Self.entry), start: position,
            firstRevision: changes.first?.modRevision ?? 0, checkpointRevision: checkpoint?.modRevision ?? 0)
    }

    func script(of entry: Entry) async throws -> Script {
        var bytes = entry.content.map(Array.init) ?? []
        while let prefix = entry.pieces, bytes.count < entry.bytes {
            let key = Key.numbered(prefix, Int64(bytes.count))
            let piece = try await reachingStore { try await store.get(.key(key), timeout: Self.readTimeout).first }
            // A newer checkpoint has deleted the piece and contains its rows. This error makes the caller load the
            // checkpoint.
            guard let piece else { throw SQLError.failed("the store's key \(key) is gone") }
            guard !piece.isSealed, !piece.value.isEmpty else { throw Self.unreadable(key) }
            bytes += piece.value
        }
        guard bytes.count == entry.bytes, let script = Script(bytes: bytes) else {
            throw Self.unreadable(Key.change(entry.place.position))
        }
        return script
    }

    /// Prepares a script for `append`, and puts a large one into the store in pieces. After a lost race with another
    /// gateway, the same script's pieces are reused, unless a checkpoint, which may delete them, was written since.
    func stage(_ script: [UInt8], after tail: Tail, reusing last: Staged?) async throws -> Staged {
        if let last, last.checkpointRevision == tail.checkpointRevision, last.script == script { return last }
        await removePieces(last?.pieces)
        let isLarge = script.count > Self.mostInlineBytes
        let pieces = isLarge ? try await putPieces(script, under: Key.changePieces, at: tail.start &+ 1) : nil
        return Staged(script: script, pieces: pieces, checkpointRevision: tail.checkpointRevision)
    }

    /// Adds a change behind the tail's head. Returns false if another has taken that position.
    ///
    /// - Parameter isExpendable: a full store refuses the change.
    func append(_ change: Staged, at place: Place, loggedBytes: Int64, after tail: Tail, isExpendable: Bool)
        async throws -> Bool
    {
        let entry = Entry(
            place: place, loggedBytes: loggedBytes, bytes: Int64(change.script.count),
            content: change.pieces == nil ? Data(change.script) : nil, pieces: change.pieces)
        let (previous, key) = (Key.change(tail.start), Key.change(place.position))
        let result = try await reachingStore {
            try await store.commit(
                .if(.modRevision(.key(previous), .equal, tail.firstRevision), .isAbsent(key)).then(
                    .put(key, entry.json)
                ).then(isExpendable ? [.put(Key.withoutReserve, "")] : []).else(.get(.key(key)), .get(.key(previous))),
                timeout: Self.writeTimeout, mayRepeat: true)
        }
        // A repeated request finds the change of its first try.
        if try result.succeeded || result.get(0)?.first.map(Self.entry)?.place == place { return true }
        guard result.get(0)?.first != nil || result.get(1)?.first != nil else {
            throw SQLError.unavailable("the store's log was replaced during a change")
        }
        return false
    }

    /// Replaces the tail's checkpoint. The changes since that one stay, for the gateways that are a little behind.
    func addCheckpoint(_ script: [UInt8], at place: Place, loggedBytes: Int64, after tail: Tail) async throws {
        let entry = try await stageCheckpoint(script, at: place, loggedBytes: loggedBytes)
        let kept = tail.checkpoint?.place.position ?? 0
        _ = try await reachingStore {
            try await store.commit(
                .if(.modRevision(.key(Key.checkpoint), .equal, tail.checkpointRevision))
                    .then(
                        .put(Key.checkpoint, entry.json), .delete(Key.before(place.position, in: Key.checkpointPieces))
                    )
                    .then(.delete(Key.before(kept, in: Key.changes)), .delete(Key.before(kept, in: Key.changePieces))),
                timeout: Self.writeTimeout, mayRepeat: true)
        }
    }

    /// Replaces the whole log, unless it has reached the tail's position meanwhile. Returns whether it has.
    func restart(with script: [UInt8], at place: Place, over tail: Tail) async throws -> Bool {
        let entry = try await stageCheckpoint(script, at: place, loggedBytes: 0)
        let first = Entry(place: place, loggedBytes: 0, bytes: 0)
        // Without a checkpoint, the changes are of no use to anybody.
        let guarded = tail.checkpoint == nil ? KeyRange.key(Key.checkpoint) : Key.changes(from: tail.start)
        return try await reachingStore {
            try await store.commit(
                .if(
                    .modRevision(.key(Key.checkpoint), .equal, tail.checkpointRevision),
                    .createRevision(guarded, .equal, 0)
                )
                .then(.put(Key.checkpoint, entry.json), .delete(Key.before(place.position, in: Key.checkpointPieces)))
                .then(
                    .delete(Key.before(place.position, in: Key.changes)),
                    .delete(Key.changes(from: place.position &+ 1))
                )
                .then(.delete(.prefix(Key.changePieces)), .put(Key.change(place.position), first.json)),
                timeout: Self.writeTimeout, mayRepeat: true
            ).succeeded
        }
    }

    /// The pieces of a checkpoint that loses a race go with the next one.
    private func stageCheckpoint(_ script: [UInt8], at place: Place, loggedBytes: Int64) async throws -> Entry {
        var entry = Entry(place: place, loggedBytes: loggedBytes, bytes: Int64(script.count))
        entry.pieces = try await putPieces(script, under: Key.checkpointPieces, at: place.position)
        return entry
    }

    /// Returns the prefix of the pieces. Each is named by its offset.
    private func putPieces(_ script: [UInt8], under folder: String, at position: Int64) async throws -> String {
        let prefix = Key.numbered(folder, position) + "/\(Place.newName())/"
        do {
            for start in stride(from: 0, to: script.count, by: Self.pieceBytes) {
                let piece = Array(script[start...].prefix(Self.pieceBytes))
                let key = Key.numbered(prefix, Int64(start))
                _ = try await reachingStore {
                    try await store.commit(.if([]).then(.put(key, piece)), timeout: Self.writeTimeout, mayRepeat: true)
                }
            }
        } catch {
            await removePieces(prefix)
            throw error
        }
        return prefix
    }

    /// If this fails, a later checkpoint removes them.
    private func removePieces(_ prefix: String?) async {
        if let prefix { _ = try? await store.delete(.prefix(prefix), timeout: Self.readTimeout) }
    }

    private static func entry(_ stored: KeyValue) throws -> Entry {
        do { return try Entry(json: stored.value) } catch { throw unreadable(stored.keyText) }
    }

    private static func unreadable(_ key: String) -> SQLError { .unavailable("the store's key \(key) cannot be read") }

    private func reachingStore<Value>(_ body: () async throws -> Value) async throws -> Value {
        do { return try await body() } catch let error as EtcdError {
            throw SQLError.unavailable("it is kept in the store, which says: \(error.message)")
        }
    }
}

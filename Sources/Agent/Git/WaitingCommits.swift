import Bundles
import FairShares
import Synchronization
import Waiting

/// The bundles of fetched commits, until their callers have read them. They are files without a name.
final class WaitingCommits: Sendable {
    private struct Entry: Sendable {
        let files: PackedBundle
        /// The fetch keeps its slot, which bounds the disk space of all entries.
        let slot: Shares.Slot
        var lastUse: ContinuousClock.Instant
    }

    private static let patience: Duration = .seconds(120)
    private static let sweepPause: Duration = .seconds(10)

    private let entries = Mutex<[String: Entry]>([:])

    /// Returns the ticket for ``read(_:at:)``.
    func add(_ files: PackedBundle, holding slot: Shares.Slot) -> String {
        let ticket = String(UInt64.random(in: 0 ... .max), radix: 16)
        let entry = Entry(files: files, slot: slot, lastUse: ContinuousClock.now)
        entries.withLock { $0[ticket] = entry }
        Task { _ = try? await poll(every: Self.sweepPause) { self.dropIfAbandoned(ticket) } }
        return ticket
    }

    /// Returns a piece of a bundle, and forgets the bundle after its last piece.
    func read(_ ticket: String, at offset: Int) async throws -> [UInt8] {
        let found: PackedBundle? = entries.withLock { entries in
            entries[ticket]?.lastUse = ContinuousClock.now
            return entries[ticket]?.files
        }
        guard let files = found, offset >= 0, offset < Int(files.bundle.bytes) else {
            throw BundleError("it no longer has the fetched commit")
        }
        let size = Int(files.bundle.bytes)
        let end = min(size, offset + OpenFile.chunkBytes)
        if end == size { entries.withLock { $0[ticket] = nil } }
        return try await blocking { () throws -> [UInt8] in try files.file.read(offset..<end) }
    }

    /// Returns whether the entry is gone.
    private func dropIfAbandoned(_ ticket: String) -> Bool {
        entries.withLock { entries in
            if let entry = entries[ticket], entry.lastUse.duration(to: ContinuousClock.now) < Self.patience {
                return false
            }
            entries[ticket] = nil
            return true
        }
    }
}

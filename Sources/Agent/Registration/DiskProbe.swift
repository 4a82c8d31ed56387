import Bundles
import Dispatch
import Glibc
import LocalNode
import Synchronization
import Waiting

/// Notices when the disk of the agent's directory has stalled.
///
/// An agent saves its state before it acts. On such a disk it would start, stop and report nothing, although it renews its lease.
final class DiskProbe: Sendable {
    /// A disk that is only busy writes one block sooner.
    static let limit: Duration = .seconds(30)
    private static let pause: Duration = .seconds(10)

    private let path: String
    /// A wait for a thread of the global queue, which other work may use up, would count as the disk's time.
    private let queue = DispatchQueue(label: "disk-probe")
    /// The start of the write that has not returned yet.
    private let pendingSince = Mutex<ContinuousClock.Instant?>(nil)

    init(in data: DataDirectory) { path = "\(data.path)/disk-probe" }

    private var isStalled: Bool { pendingSince.withLock { $0.map { $0 + Self.limit <= .now } ?? false } }

    /// Writes to the disk now and then, and returns when a write has lasted for ``limit``.
    func waitForStall() async throws {
        try await poll(every: Self.pause, pausingFirst: true) {
            startWriteUnlessPending()
            return isStalled
        }
    }

    /// Returns at once unless the disk has stalled.
    func waitWhileStalled() async throws { try await poll(every: .seconds(1)) { !isStalled } }

    private func startWriteUnlessPending() {
        let wasPending: Bool = pendingSince.withLock { since in
            defer { since = since ?? .now }
            return since != nil
        }
        guard !wasPending else { return }
        queue.async { [self] in
            // A disk that refuses the write, as a full one does, has not stalled.
            try? write()
            pendingSince.withLock { $0 = nil }
        }
    }

    /// Overwrites the same block each time. Syncing that needs no commit of the file system's journal, which would wait
    /// for other programs' writes.
    private func write() throws {
        let file = try OpenFile(path, flags: O_WRONLY | O_CREAT)
        try file.append([0])
        fdatasync(file.descriptor)
    }
}

import ComponentFiles
import FairShares
import Glibc
import Isolation
import LocalNode
import Logging
import Synchronization
import Waiting

/// restic's cache for one backup or one restore. Without one, restic asks the repository for each folder of a volume.
///
/// It is `backup-caches/ORGANISATION/RANDOM`, and only the agent can enter the folders above it. restic has a component's
/// user, so it gets the cache as an open descriptor, and no path leads the component there.
/// docs/contributing/decisions/backups.md gives the reasons.
final class RepositoryCache: Sendable {
    /// Where restic finds the cache, if its standard input is the descriptor.
    static let pathOfTool = "/proc/self/fd/0/restic"
    private static let mostBytesOfOrganisation = 4 << 30
    /// A member of the store may share the disk.
    private static let reserveBytes = 512 << 20

    private let root: String
    private let share: String
    private let path: String
    private let limits: ToolLimits
    private let logger: Logger
    private let isGivenUp = Atomic(false)

    /// - Parameter organisation: nil for the cluster's own backups, and in an open cluster.
    init(in agentFolder: String, organisation: String?, for limits: ToolLimits, logger: Logger) {
        let root = Self.folder(in: agentFolder)
        let share = "\(root)/\(organisation ?? "+cluster")"
        self.root = root
        self.share = share
        self.limits = limits
        self.logger = logger
        path = "\(share)/\(randomHexName())"
    }

    private static func folder(in agentFolder: String) -> String { "\(agentFolder)/backup-caches" }

    /// Deletes the caches of an agent that was killed. Call it before any new one is made.
    static func removeAbandoned(in agentFolder: String) { try? removeIfPresent(folder(in: agentFolder)) }

    /// Whether an organisation's caches may grow.
    static func allows(usedBytes: Int, freeBytes: Int) -> Bool {
        usedBytes < mostBytesOfOrganisation && Shares.allows(usedBytes, of: reserveBytes, in: freeBytes)
    }

    /// Calls `run` with the cache's descriptor, and cancels it if the organisation's caches outgrow their share.
    ///
    /// - Returns: nil if the disk has no space for the cache. It is deleted then, and not made again.
    func use<Value: Sendable>(_ run: @escaping @Sendable (CInt) async -> Value) async -> Value? {
        guard !isGivenUp.load(ordering: .relaxed) else { return nil }
        var value: Value?
        if let descriptor = try? await blocking({ try self.prepare() }) {
            defer { close(descriptor) }
            let task = Task { await run(descriptor) }
            let meter = Task {
                try await poll(every: .seconds(2), pausingFirst: true) { try await blocking { !self.hasRoom } }
                try Task.checkCancellation()
                task.cancel()
            }
            value = await withTaskCancellationHandler {
                await task.value
            } onCancel: {
                task.cancel()
            }
            meter.cancel()
            if task.isCancelled, !Task.isCancelled { value = nil }
        }
        if value == nil {
            logger.warning(
                "restic goes on without a cache, which is slow; free space on this disk",
                metadata: ["folder": "\(share)"])
            isGivenUp.store(true, ordering: .relaxed)
            await remove()
        }
        return value
    }

    /// Deletes the cache. The next use begins with an empty one, or with none if this fails.
    func remove() async {
        do { try await blocking { [path] in try removeIfPresent(path) } } catch {
            isGivenUp.store(true, ordering: .relaxed)
        }
    }

    private func prepare() throws -> CInt {
        for folder in [root, share] { try makeDirectory(folder, mode: 0o700) }
        guard hasRoom else { throw AgentError("the disk has no room for a cache") }
        try limits.makeDirectory(path)
        let descriptor = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC)
        guard descriptor >= 0 else { throw AgentError(cannot: "open", path) }
        return descriptor
    }

    private var hasRoom: Bool {
        var disk = statvfs()
        guard statvfs(root, &disk) == 0 else { return false }
        let free = Int(clamping: disk.f_bavail * disk.f_frsize)
        return Self.allows(usedBytes: Int(ComponentFile.diskUse(of: share)), freeBytes: free)
    }
}

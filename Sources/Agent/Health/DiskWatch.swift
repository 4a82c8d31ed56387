import AgentCore
import Containers
import Dispatch
import Glibc
import LaunchModel
import LocalNode
import Retry
import Waiting

/// Measures the disks that new instances need. It writes no file, so it works when they are full.
actor DiskWatch {
    private let context: NodeContext
    private var paths: [String]
    private var last: FullDisk?
    /// The disk that had little space left at the last measurement.
    private(set) var filling: FullDisk?

    init(_ context: NodeContext) {
        self.context = context
        paths = [context.data.path]
    }

    /// Asks the container engine for its directory until it answers. It may start later than the agent.
    func findEngineStorage() async {
        guard let engine = context.configuration.containerEngine.flatMap({ ContainerEngine($0) }) else { return }
        var pauses = BackOff(first: .seconds(1), longest: .seconds(60))
        while !Task.isCancelled {
            do {
                if let path = try await engine.storageDirectory() { paths.append(path) }
                return
            } catch {
                try? await pauses.sleep()
            }
        }
    }

    /// Measures, and returns the disk that counts as full.
    func fullDisk() async -> FullDisk? {
        let paths = paths
        let disks = try? await DispatchQueue.global().result { paths.compactMap(Self.measure) }
        guard let disks else { return last }
        filling = DiskSpace.fullDisk(among: disks, after: filling, below: .filling)
        let found = DiskSpace.fullDisk(among: disks, after: last)
        guard found != last else { return found }
        last = found
        if let found {
            context.logger.warning("\(found.cause(on: context.configuration.nodeName).fact)")
        } else {
            context.logger.info("the disk has space again")
        }
        return found
    }

    /// Measures each disk for a person.
    func usage() async -> [NodeCheck.Disk] {
        let paths = paths
        return (try? await DispatchQueue.global().result { paths.compactMap(Self.measure).map(\.usage) }) ?? []
    }

    /// The space that is reserved for root counts as used, because components run as other users.
    private static func measure(_ path: String) -> DiskSpace? {
        var disk = statvfs()
        guard statvfs(path, &disk) == 0 else { return nil }
        func bytes(_ blocks: UInt) -> Int64 { Int64(clamping: UInt128(blocks) * UInt128(disk.f_frsize)) }
        return DiskSpace(
            path: path, bytes: (bytes(disk.f_bavail), bytes(disk.f_blocks)),
            inodes: (Int64(clamping: disk.f_favail), Int64(clamping: disk.f_files)))
    }
}

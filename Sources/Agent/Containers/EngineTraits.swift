import Dispatch
import Glibc
import LocalNode
import Waiting

/// The facts about a node's engine that decide how a container is made and watched.
struct EngineTraits: Sendable {
    var isPodman = false
    /// Whether its pids mean the same processes here.
    var sharesPids = false
    /// The highest group that its containers can have, counted from 0 without a gap; nil if that is unknown.
    var highestGroup: Int?
    /// The prefix under which the engine's paths are found here, also if the engine has a mount namespace of its own.
    var root = ""
}

extension EngineTraits {
    /// Asks the engine, and looks at its process if that is visible.
    init(of engine: ContainerEngine) async throws {
        isPodman = try await engine.isPodman()
        var folder = geteuid() == 0 ? "/proc/self" : nil
        if engine.address.hasPrefix("unix://") {
            let path = String(engine.address.dropFirst("unix://".count))
            let process = try? await DispatchQueue.global().result { try EngineProcess(at: path) }
            if let process, process.pid > 0 {
                folder = "/proc/\(process.pid)"
                sharesPids = process.sharesNamespace("pid")
                root = "/proc/\(process.pid)/root"
            }
        }
        let map = folder.flatMap { try? readSmallFile("\($0)/gid_map") } ?? []
        highestGroup = Self.highestGroup(inMap: String(decoding: map, as: UTF8.self))
    }

    /// Each line of a map has the first id inside, the first id outside, and a count (user_namespaces(7)).
    static func highestGroup(inMap map: String) -> Int? {
        let rows = map.split(separator: "\n").map { $0.split(separator: " ").compactMap { Int($0) } }
        return rows.first { $0.count == 3 && $0[0] == 0 && $0[2] > 0 }.map { min($0[2] - 1, Int(Int32.max)) }
    }
}

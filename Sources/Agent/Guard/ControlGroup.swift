import Glibc
import RunModel

/// The cgroup (version 2) that bounds the CPU time and the memory of a run. The guard itself stays outside, so
/// that a run at its limits cannot delay its own deadline. See docs/contributing/decisions/agent.md.
public struct ControlGroup: Hashable, Sendable {
    private static let mount = "/sys/fs/cgroup"
    private static let controllers = ["cpu", "memory"]
    private static let periodMicroseconds: Int64 = 100_000

    private(set) var path: String
    /// 0 for no limit.
    let millicores: Int64
    /// Memory and swap together; 0 for no limit.
    let memoryBytes: Int64

    /// Describes the group of a run. Returns nil if this process may make none.
    public init?(runID: String, millicores: Int64, memoryBytes: Int64) {
        guard let parent = Self.parent else { return nil }
        path = "\(parent)/gulpd/\(Self.name(of: runID))"
        self.millicores = millicores
        self.memoryBytes = memoryBytes
    }

    /// Whether this process may make groups with both controllers. Asking changes nothing.
    public static var isAvailable: Bool { parent != nil }

    /// The highest of this process's groups that it may divide: the root for root, and `user@UID.service` for a user's
    /// service. A group with processes cannot give controllers to its children, except for the machine's root.
    private static var parent: String? {
        let own = lines(of: "/proc/self/cgroup").first { $0.hasPrefix("0::") }?.dropFirst(3) ?? ""
        var ancestors = [mount]
        for name in own.split(separator: "/") { ancestors.append("\(ancestors[ancestors.count - 1])/\(name)") }
        return ancestors.first { group in
            let offered = lines(of: "\(group)/cgroup.controllers").first?.split(separator: " ").map(String.init) ?? []
            let isRoot = !fileExists("\(group)/cgroup.type")
            return controllers.allSatisfy(offered.contains) && access("\(group)/cgroup.subtree_control", W_OK) == 0
                && (isRoot || lines(of: "\(group)/cgroup.procs").isEmpty)
        }
    }

    /// Another group with the same limits.
    func twin(runID: String) -> ControlGroup {
        var twin = self
        twin.path = "\(Self.folder(of: path))/\(Self.name(of: runID))"
        return twin
    }

    /// Makes the group and sets its limits.
    func create() throws(StartFailure) {
        let folder = Self.folder(of: path)
        let switchOn = Self.controllers.map { "+\($0)" }.joined(separator: " ")
        try set("\(Self.folder(of: folder))/cgroup.subtree_control", switchOn)
        try make(folder)
        try set("\(folder)/cgroup.subtree_control", switchOn)
        try make(path)
        if millicores > 0 {
            try set("\(path)/cpu.max", "\(millicores * (Self.periodMicroseconds / 1_000)) \(Self.periodMicroseconds)")
        }
        guard memoryBytes > 0 else { return }
        try set("\(path)/memory.max", String(memoryBytes))
        // A kernel that does not account swap has no such file.
        if fileExists("\(path)/memory.swap.max") { try set("\(path)/memory.swap.max", "0") }
    }

    /// Opens the file by which a child joins the group. The caller closes it.
    func openForJoining() throws(StartFailure) -> CInt {
        let file = open("\(path)/cgroup.procs", O_WRONLY | O_CLOEXEC)
        guard file >= 0 else { throw failure(errno) }
        return file
    }

    /// Says that the run ended for lack of memory; nil if the kernel has killed none of its processes.
    func memoryKill(before ending: Ending) -> String? {
        guard
            Self.lines(of: "\(path)/memory.events").contains(where: { $0.hasPrefix("oom_kill ") && $0 != "oom_kill 0" })
        else { return nil }
        let bound = memoryBytes > 0 ? " (limits.memory is \(memoryBytes >> 20)MiB)" : ""
        return switch ending {
        case .signalled(SIGKILL): "ran out of memory\(bound) and was killed"
        case .exited(let code) where code != 0: "ran out of memory\(bound) and ended with exit code \(code)"
        default: nil
        }
    }

    /// Removes the group, and kills the health commands and consoles that are still in it.
    func remove() {
        try? set("\(path)/cgroup.kill", "1")
        for _ in 0..<50 {
            guard rmdir(path) != 0, errno == EBUSY else { return }
            usleep(10_000)
        }
    }

    /// The failure of a start for an error of the system.
    func failure(_ error: CInt) -> StartFailure {
        StartFailure(
            errno: error,
            message: "limits: the cgroup \(path) cannot be used: \(systemMessage(error)); run gulpd as root on a "
                + "machine with cgroup v2, or remove the limits")
    }

    private func make(_ folder: String) throws(StartFailure) {
        guard mkdir(folder, 0o755) == 0 || errno == EEXIST else { throw failure(errno) }
    }

    private func set(_ name: String, _ value: String) throws(StartFailure) {
        let file = open(name, O_WRONLY | O_CLOEXEC)
        guard file >= 0 else { throw failure(errno) }
        defer { close(file) }
        guard write(file, value, value.utf8.count) >= 0 else { throw failure(errno) }
    }

    private static func name(of runID: String) -> String { runID.split(separator: "/").joined(separator: ":") }

    private static func folder(of path: String) -> String {
        "/" + path.split(separator: "/").dropLast().joined(separator: "/")
    }

    private static func lines(of path: String) -> [Substring] {
        String(decoding: (try? readFile(path)) ?? [], as: UTF8.self).split(separator: "\n")
    }
}

extension ControlGroup {
    /// Reads the group from a run's specification; nil if it has none.
    init?(_ record: RunRecord) throws(GuardError) {
        guard let path = record.first("cgroup") else { return nil }
        self.path = path
        millicores = try record.number("most-millicores")
        memoryBytes = try record.number("most-memory")
    }

    func add(to record: inout RunRecord) {
        record.add("cgroup", path)
        record.add("most-millicores", String(millicores))
        record.add("most-memory", String(memoryBytes))
    }
}

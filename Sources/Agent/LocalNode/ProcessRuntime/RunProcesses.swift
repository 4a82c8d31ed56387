import Glibc
import Guard

/// Says where the processes of a run are in this machine's tree of processes.
package enum RunProcesses: Hashable, Sendable {
    /// All descendants of a guard.
    case below(pid_t)
    /// A container's first process and its descendants.
    case from(pid_t)

    /// A process's descriptor of a socket.
    package struct OpenSocket: Hashable, Sendable {
        fileprivate let path: String
        fileprivate let inode: UInt64

        /// Whether the process still has this socket. The answer costs one system call.
        package var isStillOpen: Bool { (try? socketInode(at: path)) == inode }
    }

    /// The holder of a listener.
    package enum Owner: Hashable, Sendable {
        case run(OpenSocket)
        case other
        /// The agent may not look into all of the run's processes.
        case unknown
    }

    package var root: pid_t {
        switch self {
        case .below(let pid), .from(let pid): pid
        }
    }

    /// Finds the holder of each listener. It blocks while it reads /proc.
    package func owners(of listeners: [Listener]) -> [Owner] {
        let processes = (self == .from(root) ? [root] : []) + livingDescendants(of: root)
        var missing = Set(listeners.map(\.inode))
        var found: [UInt64: OpenSocket] = [:]
        // A mount option of /proc hides the processes of other users.
        var isComplete = !processes.isEmpty
        for pid in processes where !missing.isEmpty {
            do {
                for path in try descriptors(of: pid) where !missing.isEmpty {
                    guard let inode = try socketInode(at: path), missing.remove(inode) != nil else { continue }
                    found[inode] = OpenSocket(path: path, inode: inode)
                }
            } catch { isComplete = false }
        }
        return listeners.map { found[$0.inode].map(Owner.run) ?? (isComplete ? .other : .unknown) }
    }
}

/// Lists the links to a process's open files. It throws also if the process has ended, because it may have forked.
private func descriptors(of pid: pid_t) throws(AgentError) -> [String] {
    let path = "/proc/\(pid)/fd"
    guard let folder = opendir(path) else { throw AgentError(cannot: "list", path) }
    defer { closedir(folder) }
    var paths: [String] = []
    while let entry = readdir(folder) {
        let name = withUnsafePointer(to: &entry.pointee.d_name) {
            String(cString: UnsafeRawPointer($0).assumingMemoryBound(to: CChar.self))
        }
        if !name.hasPrefix(".") { paths.append("\(path)/\(name)") }
    }
    return paths
}

/// Returns nil if the descriptor is closed or is no socket.
private func socketInode(at path: String) throws(AgentError) -> UInt64? {
    var buffer = [UInt8](repeating: 0, count: 64)
    let count = readlink(path, &buffer, 64)
    guard count >= 0 else {
        if errno == ENOENT { return nil }
        throw AgentError(cannot: "read", path)
    }
    let prefix = "socket:["
    let target = String(decoding: buffer.prefix(count), as: UTF8.self)
    return target.hasPrefix(prefix) ? UInt64(target.dropFirst(prefix.count).dropLast()) : nil
}

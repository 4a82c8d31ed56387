import Foundation
import Glibc
import LocalNode
import Synchronization

/// The datagram socket to which one run reports.
///
/// Any user may write to it, because the users inside a container are unknown here. Its random name keeps strangers out:
/// only the agent can list its directory. The file stays when the socket closes, so the next agent learns the name.
final class MetricSocket: Sendable {
    let descriptor: CInt
    let directory: String
    let name: String
    let gauges = Mutex(Gauges())
    private let hasDropped = Atomic(false)

    static let mostDatagramBytes = 4_096
    /// The capacity of the path in `sockaddr_un`.
    static let mostPathBytes = 107

    init(in directory: String) throws(AgentError) {
        try makeDirectory(directory, mode: 0o711)
        let folder = open(directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC)
        guard folder >= 0 else { throw AgentError(cannot: "open", directory) }
        defer { close(folder) }
        // /proc/net/unix shows everybody the name that was bound, so the socket gets its real one by a rename.
        unlinkat(folder, "new", 0)
        name =
            (try? FileManager.default.contentsOfDirectory(atPath: directory))?.first
            ?? String(UInt64.random(in: 0 ... .max), radix: 36)
        self.directory = directory
        descriptor = socket(AF_UNIX, CInt(SOCK_DGRAM.rawValue | SOCK_NONBLOCK.rawValue | SOCK_CLOEXEC.rawValue), 0)
        var address = sockaddr_un()
        address.sun_family = sa_family_t(AF_UNIX)
        withUnsafeMutableBytes(of: &address.sun_path) { $0.copyBytes(from: "/proc/self/fd/\(folder)/new".utf8) }
        let isBound =
            descriptor >= 0
            && withUnsafeBytes(of: address) {
                bind(descriptor, $0.baseAddress?.assumingMemoryBound(to: sockaddr.self), socklen_t($0.count)) == 0
            }
        guard isBound, renameat(folder, "new", folder, name) == 0, fchmodat(folder, name, 0o666, 0) == 0 else {
            throw AgentError(cannot: "make a socket in", directory)
        }
    }

    deinit { if descriptor >= 0 { close(descriptor) } }

    var path: String { "\(directory)/\(name)" }

    /// Reads one datagram, if one waits. Returns true the first time that it drops a line.
    func receive(into buffer: inout [UInt8], at now: Int64) -> Bool {
        let count = recv(descriptor, &buffer, buffer.count, CInt(MSG_TRUNC))
        guard count > 0 else { return false }
        // A datagram that was cut may end within a number.
        let isSound = count <= buffer.count && gauges.withLock { $0.read(buffer[..<count], at: now) }
        return !isSound && !hasDropped.exchange(true, ordering: .relaxed)
    }

    // MARK: Long paths

    /// A short link to the directory. /dev/shm is not cleaned by age, as /tmp is. The name must be the same for the next
    /// agent, so it is the FNV-1a hash of the path.
    private var link: String? {
        guard path.utf8.count > Self.mostPathBytes else { return nil }
        let hash = path.utf8.reduce(0xcbf2_9ce4_8422_2325 as UInt64) { ($0 ^ UInt64($1)) &* 0x100_0000_01b3 }
        return "/dev/shm/gulp-metrics-\(String(hash >> 24, radix: 36))"
    }

    /// Returns a path that fits a socket's address, and makes a link for that if need be.
    func makeShortPath() throws(AgentError) -> String {
        guard let link else { return path }
        unlink(link)
        guard symlink(directory, link) == 0 else { throw AgentError(cannot: "make the link", link) }
        return "\(link)/\(name)"
    }

    func removeShortPath() { if let link { unlink(link) } }
}

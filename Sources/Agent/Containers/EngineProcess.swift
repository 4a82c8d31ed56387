import Foundation
import LocalNode
import NIOCore

/// The process that answers on an engine's unix socket.
final class EngineProcess: Sendable {
    /// 0 if it is outside this namespace of pids.
    let pid: pid_t
    let uid: uid_t
    /// It stays open, because podman's service ends when it has had no connection for some seconds.
    private let connection: CInt

    /// Sends a ping, and lets the kernel name the sender of the answer. The socket's peer would be systemd, which listens in
    /// podman's place. It blocks.
    init(at path: String) throws {
        let address = try SocketAddress(unixDomainSocketPath: path)
        let connection = socket(AF_UNIX, CInt(SOCK_STREAM.rawValue | SOCK_CLOEXEC.rawValue), 0)
        var isOn: CInt = 1
        var patience = timeval(tv_sec: 60, tv_usec: 0)
        setsockopt(connection, SOL_SOCKET, SO_PASSCRED, &isOn, socklen_t(MemoryLayout<CInt>.size))
        for option in [SO_RCVTIMEO, SO_SNDTIMEO] {
            setsockopt(connection, SOL_SOCKET, option, &patience, socklen_t(MemoryLayout<timeval>.size))
        }
        let ping = "GET /_ping HTTP/1.1\r\nHost: localhost\r\n\r\n"
        guard address.withSockAddr({ connect(connection, $0, socklen_t($1)) }) == 0,
            send(connection, ping, ping.utf8.count, CInt(MSG_NOSIGNAL)) > 0, let sender = Self.sender(on: connection)
        else {
            let reason = String(cString: strerror(errno))
            close(connection)
            throw DockerError.noAnswer(engine: "unix://\(path)", reason: reason)
        }
        self.connection = connection
        pid = sender.pid
        uid = sender.uid
    }

    deinit { close(connection) }

    /// The program's path, also after an upgrade has replaced the file.
    var program: String? { Self.link("/proc/\(pid)/exe")?.replacing(" (deleted)", with: "") }

    func arguments() throws(AgentError) -> [String] { Array(try words(in: "cmdline").dropFirst()) }

    func environment() throws(AgentError) -> [String: String] {
        var variables: [String: String] = [:]
        for word in try words(in: "environ") {
            let name = word.prefix { $0 != "=" }
            variables[String(name)] = String(word.dropFirst(name.count + 1))
        }
        return variables
    }

    /// Whether it is in this process's namespace of a kind, such as `net`.
    func sharesNamespace(_ kind: String) -> Bool {
        Self.hasThread(of: "/proc/\(pid)", in: Self.link("/proc/self/ns/\(kind)"), kind: kind)
    }

    /// Namespaces belong to threads. podman leaves a thread in each network that it makes, and that may be its first one,
    /// so any thread counts.
    ///
    /// - Parameter process: its folder in /proc.
    static func hasThread(of process: String, in namespace: String?, kind: String) -> Bool {
        if Self.link("\(process)/ns/\(kind)") == namespace { return true }
        let threads = (try? FileManager.default.contentsOfDirectory(atPath: "\(process)/task")) ?? []
        return namespace != nil && threads.contains { Self.link("\(process)/task/\($0)/ns/\(kind)") == namespace }
    }

    private func words(in file: String) throws(AgentError) -> [String] {
        guard let bytes = try readSmallFile("/proc/\(pid)/\(file)") else {
            throw AgentError("the container engine has ended; try again")
        }
        return bytes.split(separator: 0, omittingEmptySubsequences: false).dropLast().map {
            String(decoding: $0, as: UTF8.self)
        }
    }

    private static func link(_ path: String) -> String? {
        try? FileManager.default.destinationOfSymbolicLink(atPath: path)
    }

    /// Waits for a byte. Its control message is a header and a `struct ucred`: pid, uid and gid (unix(7)).
    private static func sender(on connection: CInt) -> (pid: pid_t, uid: uid_t)? {
        let headerBytes = MemoryLayout<cmsghdr>.size
        let controlBytes = headerBytes + 12
        return withUnsafeTemporaryAllocation(byteCount: controlBytes + 1, alignment: 8) { buffer in
            var data = iovec(iov_base: buffer.baseAddress?.advanced(by: controlBytes), iov_len: 1)
            return withUnsafeMutablePointer(to: &data) { data -> (pid: pid_t, uid: uid_t)? in
                var message = msghdr(
                    msg_name: nil, msg_namelen: 0, msg_iov: data, msg_iovlen: 1, msg_control: buffer.baseAddress,
                    msg_controllen: controlBytes, msg_flags: 0)
                var count: Int
                repeat { count = recvmsg(connection, &message, 0) } while count < 0 && errno == EINTR
                if count == 0 { errno = ECONNRESET }
                guard count == 1, message.msg_controllen == controlBytes else { return nil }
                return (
                    buffer.load(fromByteOffset: headerBytes, as: pid_t.self),
                    buffer.load(fromByteOffset: headerBytes + 4, as: uid_t.self)
                )
            }
        }
    }
}

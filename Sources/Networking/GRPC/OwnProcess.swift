import Glibc
import NIOCore
import Synchronization

/// Joins clients to the servers in their own process.
///
/// Such a connection is a pair of sockets without an address. No other process can dial it or pose as its server, so
/// it needs neither TLS nor a login.
enum OwnProcess {
    /// A socket path with this prefix names a server of this process, and never a file.
    static let prefix = "@own-"

    private static let servers = Mutex<[String: RPCServer]>([:])

    static func add(_ server: RPCServer, as name: String) {
        precondition(name.hasPrefix(prefix), "clients look only for names that start with \(prefix)")
        servers.withLock { $0[name] = server }
    }

    static func remove(_ server: RPCServer) { servers.withLock { $0 = $0.filter { $0.value !== server } } }

    /// Returns the client's end of a new connection.
    static func connect(to name: String) throws -> NIOBSDSocket.Handle {
        // The lock is held until the server has its end, so that the server cannot stop in between.
        try servers.withLock { servers in
            guard let server = servers[name] else { throw IOError(errnoCode: ECONNREFUSED, reason: "connect") }
            var ends: [CInt] = [-1, -1]
            guard socketpair(AF_UNIX, CInt(SOCK_STREAM.rawValue | SOCK_CLOEXEC.rawValue), 0, &ends) == 0 else {
                throw IOError(errnoCode: errno, reason: "socketpair")
            }
            server.acceptOwnProcess(ends[0])
            return ends[1]
        }
    }
}

import Synchronization

/// The results of a pool's last attempts to connect. The workers share it.
///
/// libpq waits `connect_timeout` for each host that does not answer. If each worker had to pass the dead hosts by
/// itself, a failover would fail a call on every one of them.
final class ConnectionHistory: Sendable {
    private let state = Mutex<(server: Location.Server?, failure: String?)>((nil, nil))

    /// The server that took the last connection; nil for a location with a single server.
    var server: Location.Server? { state.withLock { $0.server } }

    /// The error for a call that has run out of time. It quotes libpq, whose own error may come too late for any call.
    var timeout: SQLError {
        state.withLock { $0.failure }.map { .unavailable("\(SQLError.timeout); the last attempt to connect: \($0)") }
            ?? .timeout
    }

    /// Connects, trying the last good server first.
    func connect(to location: Location) throws -> PostgresConnection {
        let last = server
        let servers = location.servers.filter { $0 == last } + location.servers.filter { $0 != last }
        do {
            let connection = try PostgresConnection(url: location.text, servers: servers)
            state.withLock { $0 = (connection.server, nil) }
            return connection
        } catch {
            state.withLock { $0.failure = "\(error)" }
            throw error
        }
    }
}

import EtcdAPI
import EtcdClient
import Foundation
import GRPC

/// The cluster behind `--endpoints`. Calls go through the library's client, which finds a server that answers, logs in,
/// repeats reads, and never repeats a write that may have been executed. `watch` takes a plain stream of it,
/// since what it prints includes each answer's header.
actor ClusterConnection: EtcdConnection {
    private let options: GlobalOptions
    private let console: any Console
    private let endpoints: [EtcdEndpoint]
    private let settings: EtcdClientOptions
    private let client: EtcdClient
    private var isLoggedIn = false
    private var hasWarned = false
    /// Counts the refusals of watches since the server last accepted one.
    private var loginRetries = LoginRetries()

    init(_ options: GlobalOptions, console: any Console) throws {
        try options.checkServed()
        if options.isDebug { console.writeError(options.assignments) }
        endpoints = try Endpoint.list(options.endpoints).map(\.address)
        self.options = options
        self.console = console
        var settings = EtcdClientOptions()
        try options.access(console).apply(to: &settings, endpoints: endpoints)
        settings.requestTimeout = options.commandTimeout
        settings.connectTimeout = options.connectTimeout
        settings.keepaliveInterval = options.keepaliveTime
        settings.keepaliveTimeout = options.keepaliveTimeout
        self.settings = settings
        // A command that reads waits for a leader as long as its time allows, as etcdctl does.
        settings.requireLeader = false
        client = try EtcdClient(endpoints: endpoints, options: settings)
    }

    func call<Request, Response>(
        _ method: EtcdMethod<Request, Response>, _ request: Request, mayRepeat: Bool, at endpoint: EtcdEndpoint?
    ) async throws -> Response {
        let deadline = ContinuousClock.now + options.commandTimeout
        try await logIn()
        do {
            return try await client.call(method, request, mayRepeat: mayRepeat, needsLeader: false, at: endpoint)
        } catch let error as EtcdError {
            debug("\(Request.protoMessageName): \(error)")
            throw rpcError(error, isTimeUp: ContinuousClock.now >= deadline, isOfOneEndpoint: endpoint != nil)
        }
    }

    func openWatchStream() async throws -> any WatchCall {
        try await logIn()
        while true {
            do {
                // A watch on a server without a leader would wait silently. With `needsLeader` the server returns an error
                // instead.
                let stream = try await client.open(.watch, needsLeader: true, timeout: .seconds(2))
                hasWarned = false
                return ClientWatchStream(stream: stream, connection: self)
            } catch let error as EtcdError where error.isOutage {
                warnOnce(error)
            }
        }
    }

    func makeClient() async throws -> EtcdClient {
        try await logIn()
        // `check perf` makes a thousand clients, which need only one login.
        var settings = settings
        settings.authenticationToken = await client.currentToken
        return try EtcdClient(endpoints: endpoints, options: settings)
    }

    /// Logs in again if the server has refused a watch or its stream for the token, and then throws so that the session
    /// opens another stream.
    fileprivate func renewLogin(after error: EtcdError, on stream: ClientWatchStream.Stream) async throws {
        var retries = loginRetries
        guard let pause = await stream.renewLogin(after: error, &retries) else { return }
        loginRetries = retries
        stream.cancel()
        try await Task.sleep(for: pause)
        throw RPCError(.unavailable, "the token was refused", origin: .client)
    }

    fileprivate func watchAccepted() { loginRetries = LoginRetries() }

    /// The error in the words that etcdctl has for it. After the timeout, etcdctl reports the timeout instead of the
    /// underlying cause.
    private func rpcError(_ error: EtcdError, isTimeUp: Bool, isOfOneEndpoint: Bool) -> RPCError {
        guard error.code == .unavailable, isTimeUp, !error.isFromStore else {
            return RPCError(error)
        }
        if !isOfOneEndpoint { warnOnce(error) }
        return RPCError(.deadlineExceeded, error.message, origin: .client)
    }

    /// Why nothing happens, said once.
    private func warnOnce(_ error: EtcdError) {
        if !hasWarned { console.writeError("WARNING: \(error.message)\n") }
        hasWarned = true
    }

    /// Logs `--user` in before the first call, because a failed login has an exit status of its own.
    private func logIn() async throws {
        guard !isLoggedIn else { return }
        do { try await client.logIn() } catch let error as EtcdError {
            throw CommandFailure(RPCError(error).commandText, .badConnection)
        }
        isLoggedIn = true
    }

    private func debug(_ text: String) {
        if options.isDebug { console.writeError("DEBUG: \(text)\n") }
    }
}

private struct ClientWatchStream: WatchCall {
    typealias Stream = EtcdStream<Etcdserverpb_WatchRequest, Etcdserverpb_WatchResponse>

    let stream: Stream
    let connection: ClusterConnection

    func send(_ request: Etcdserverpb_WatchRequest) throws { try stream.send(request) }

    func next() async throws -> Etcdserverpb_WatchResponse? {
        let response: Etcdserverpb_WatchResponse?
        do { response = try await stream.next() } catch {
            try await connection.renewLogin(after: error, on: stream)
            throw RPCError(error)
        }
        if let response, response.canceled {
            try await connection.renewLogin(after: EtcdError(watchCancelledBecause: response.cancelReason), on: stream)
        } else if response?.created == true {
            await connection.watchAccepted()
        }
        return response
    }
}

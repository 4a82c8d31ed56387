import EtcdAPI
import EtcdClient
import Foundation
import GRPC

/// The cluster behind `--endpoints`. Calls go through the library's client, which finds a server that answers,
/// repeats reads, and never repeats a write that may have been executed. `watch` takes a plain stream of it,
/// since what it prints includes each answer's header.
actor ClusterConnection: EtcdConnection {
    private let options: GlobalOptions
    private let console: any Console
    private let endpoints: [Endpoint]
    private var client: EtcdClient
    private var isLoggedIn: Bool
    /// The token for `--user`, if the cluster demands authentication.
    private var token: String?
    private var hasWarned = false

    init(_ options: GlobalOptions, console: any Console) throws {
        try options.checkServed()
        if options.isDebug { console.writeError(options.assignments) }
        endpoints = try Endpoint.list(options.endpoints)
        self.options = options
        self.console = console
        // A command that reads waits for a leader as long as its time allows, as etcdctl does.
        client = try Self.client(of: endpoints, options, requireLeader: false, token: nil)
        isLoggedIn = options.user.isEmpty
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
                // Without a leader a watch would wait in silence; asked so, the server says it.
                let stream = try await client.open(.watch, needsLeader: true, timeout: .seconds(2))
                hasWarned = false
                return ClientWatchStream(stream: stream)
            } catch let error as EtcdError where error.code == .unavailable { warnOnce(error) }
        }
    }

    func makeClient() async throws -> EtcdClient {
        try await logIn()
        return try Self.client(of: endpoints, options, requireLeader: true, token: token)
    }

    private static func client(
        of endpoints: [Endpoint], _ options: GlobalOptions, requireLeader: Bool, token: String?
    ) throws -> EtcdClient {
        var settings = EtcdClientOptions()
        settings.requestTimeout = options.commandTimeout
        settings.connectTimeout = options.connectTimeout
        settings.requireLeader = requireLeader
        settings.authenticationToken = token
        settings.keepaliveInterval = options.keepaliveTime
        settings.keepaliveTimeout = options.keepaliveTimeout
        return try EtcdClient(endpoints: endpoints.map(\.address), options: settings)
    }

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

    /// Logs `--user` in, once. A cluster without authentication needs nobody to.
    private func logIn() async throws {
        guard !isLoggedIn else { return }
        let parts = options.user.split(separator: ":", maxSplits: 1, omittingEmptySubsequences: false)
        var request = Etcdserverpb_AuthenticateRequest()
        request.name = String(parts[0])
        request.password =
            if !options.password.isEmpty { options.password } else if parts.count == 2 { String(parts[1]) } else {
                getpass("Password: ").map { String(cString: $0) } ?? ""
            }
        do {
            let token = try await client.call(.authenticate, request, needsLeader: false).token
            let former = client
            client = try Self.client(of: endpoints, options, requireLeader: false, token: token)
            self.token = token
            await former.close()
        } catch let error as EtcdError where error.loginReason == .authenticationNotEnabled {
            // The cluster needs no login.
        } catch let error as EtcdError {
            throw CommandFailure(RPCError(error).commandText, .badConnection)
        }
        isLoggedIn = true
    }

    private func debug(_ text: String) {
        if options.isDebug { console.writeError("DEBUG: \(text)\n") }
    }
}

private struct ClientWatchStream: WatchCall {
    let stream: EtcdStream<Etcdserverpb_WatchRequest, Etcdserverpb_WatchResponse>

    func send(_ request: Etcdserverpb_WatchRequest) throws { try stream.send(request) }

    func next() async throws -> Etcdserverpb_WatchResponse? {
        do { return try await stream.next() } catch { throw RPCError(error) }
    }
}

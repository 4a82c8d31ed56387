import EtcdAPI
import GRPC
import NIOCore

/// One call with messages both ways, with one member. It ends with the connection: what goes on beyond that is the caller's
/// business, or that of ``EtcdClient/watch(_:from:options:)``.
///
/// `next` has one reader; the rest may be called from anywhere.
public struct EtcdStream<Request: SwiftProtobuf.Message & Sendable, Response: SwiftProtobuf.Message & Sendable>:
    Sendable
{
    private let stream: RPCClientStream
    private let pick: ConnectionPool.Pick
    private let pool: ConnectionPool
    private let login: Login
    let ticket: Login.Ticket

    init(
        _ method: EtcdMethod<Request, Response>, _ pick: ConnectionPool.Pick, _ pool: ConnectionPool,
        _ login: Login, _ ticket: Login.Ticket, metadata: RPCClient.Metadata
    ) {
        stream = pick.client.stream(path: method.path, metadata: metadata)
        self.pick = pick
        self.pool = pool
        self.login = login
        self.ticket = ticket
    }

    /// The member that serves the call.
    public var endpoint: EtcdEndpoint { pick.endpoint }

    /// Sends one message. Does nothing once the call has ended; ``next()`` says how it did.
    public func send(_ request: Request) throws { stream.send(try request.serializedBytes() as [UInt8]) }

    /// No more messages from this side.
    public func finish() { stream.finish() }

    /// Ends the call.
    public func cancel() { stream.cancel() }

    /// Makes the client log in again if that may help against an error of this call.
    ///
    /// - Returns: the pause before another call is opened; nil if the error is final.
    package func renewLogin(after error: EtcdError, _ retries: inout LoginRetries) async -> Duration? {
        guard login.isRenewable, let pause = retries.pause(after: error, doubtsDenial: ticket.token == nil) else {
            return nil
        }
        await login.discard(ticket)
        return pause
    }

    /// The server's next message; nil when it ended the call in good order.
    ///
    /// If it throws what speaks against the member, the client's next calls go to others first. If the member refuses
    /// the token, the client logs in again before the next call.
    public func next() async throws(EtcdError) -> Response? {
        do {
            var messages = stream.messages.makeAsyncIterator()
            guard let message = try await messages.next() else { return nil }
            let response = try Response(serializedBytes: Array(message.readableBytesView))
            if pick.isSuspect { await pool.succeeded(pick.endpoint) }
            return response
        } catch let error as RPCError {
            if RetryRules.isTransient(error) { await pool.failed(pick, EtcdError(error)) }
            var retries = LoginRetries()
            _ = await renewLogin(after: EtcdError(error), &retries)
            throw EtcdError(error, mayHaveBeenExecuted: true)
        } catch {
            stream.cancel()
            throw EtcdError(
                .internal, "\(pick.endpoint) sent an answer that cannot be read: \(error)", mayHaveBeenExecuted: true)
        }
    }
}

extension EtcdClient {
    /// Opens a call with messages both ways on a member that is connected, waiting until there is one.
    ///
    /// - Parameters:
    ///   - needsLeader: have a member without a leader end the call; nil does as the client's `requireLeader` says.
    ///   - timeout: for the wait alone; nil waits as long as it takes.
    public func open<Request, Response>(
        _ method: EtcdMethod<Request, Response>, needsLeader: Bool? = nil, timeout: Duration? = nil
    ) async throws -> EtcdStream<Request, Response> {
        try await open(
            method, requiresLeader: needsLeader ?? options.requireLeader,
            before: timeout.map { ContinuousClock.now + $0 }, at: nil)
    }

    func open<Request, Response>(
        _ method: EtcdMethod<Request, Response>, requiresLeader: Bool, before deadline: ContinuousClock.Instant?,
        at endpoint: EtcdEndpoint?
    ) async throws -> EtcdStream<Request, Response> {
        let pick = try await pool.pick(before: deadline, only: endpoint)
        let ticket = try await login.ticket(for: pick, before: deadline)
        let metadata = options.metadata(requiresLeader: requiresLeader, token: ticket.token)
        return EtcdStream(method, pick, pool, login, ticket, metadata: metadata)
    }
}

import EtcdAPI
import GRPC
import NIOCore
import NIOPosix

/// A client of the etcd v3 API, for gulpd's and etcd's clusters alike, and for any Swift service.
///
/// The store holds keys in order, each with a value and the revision that wrote it last; every write makes a revision. A service
/// reads and writes keys, follows their changes, lets them end with a lease, and takes turns with others by locks and
/// elections, which are made of these. Here is one that does all of it:
///
/// ```swift
/// /// Does the jobs that others put under `jobs/`. Of all workers one does them; if it dies, the next one goes on.
/// func work(_ client: EtcdClient, as name: String) async throws {
///     // Kept alive from here on. When the process dies the lease ends, and with it the leadership.
///     let lease = try await client.keepLease(timeToLive: .seconds(15))
///     let leadership = try await client.campaign("workers", value: name, under: lease)
///     while true {
///         // Read the current jobs, then watch from that revision, so that nothing is missed in between.
///         let waiting = try await client.get(.prefix("jobs/"))
///         for job in waiting.kvs { try await finish(job, client, leadership) }
///         for try await update in client.watch(.prefix("jobs/"), from: waiting.header.revision + 1) {
///             guard case .events(let events) = update else { continue }
///             for event in events where event.kind == .put { try await finish(event.kv, client, leadership) }
///         }
///         // The watch has ended because what it was to tell next is compacted: read again.
///     }
/// }
///
/// /// Takes the job away and counts it, in one step.
/// func finish(_ job: KeyValue, _ client: EtcdClient, _ leadership: Leadership) async throws {
///     try await client.atomically { store in
///         // A worker that was paused for longer than its lease lives leads no longer, and learns it here.
///         guard try await store.modRevision(of: leadership.key) != 0 else { throw CancellationError() }
///         let done = Int(try await store.text("done") ?? "") ?? 0
///         store.put("done", "\(done + 1)")
///         store.delete(job.key)
///     }
/// }
/// ```
///
/// (`EtcdClient(endpoints: ["10.0.0.1:2379", "10.0.0.2:2379"])` makes the client. A test compiles these lines and runs them.)
///
/// ```
///  get, put, commit, pages …    watch          keepLease, lock, campaign, atomically
///            │                    │                      │ (made of the others)
///          call ──── RetryRules   WatchMultiplexer: one stream for all watches, resumed
///            └──────────┬─────────┘
///                 ConnectionPool: one connection an endpoint, turns, back-off
///                       │
///                 RPCClient (GRPC)
/// ```
///
/// **Endpoints.** Calls go round the members that answer. A member that fails is skipped for a time that doubles with
/// each failure; ``syncEndpoints(timeout:)`` follows the cluster's own list.
///
/// **TLS and logins.** ``EtcdClientOptions/tls`` and ``EtcdClientOptions/credentials`` are all that a secured store needs:
///
/// ```swift
/// var options = EtcdClientOptions()
/// options.tls = EtcdTLS(authoritiesFile: "ca.pem", certificateFile: "worker.pem", keyFile: "worker-key.pem")
/// options.credentials = EtcdCredentials(user: "worker", passwordFile: "worker.password")
/// let client = try EtcdClient(endpoints: ["https://10.0.0.1:2379"], options: options)
/// ```
///
/// Calls, watches and leases go on when the token expires. ``EtcdError/loginReason`` and ``EtcdError/tlsFailure`` say why
/// the store does not let the client in. A watch whose right is revoked ends with an error.
///
/// **Retries.** A read is asked again, of another member, until its time is up. A write is asked again only
/// if it provably was not executed: it was never sent, or a member refused it before proposing it. Otherwise it
/// throws an ``EtcdError`` whose `mayHaveBeenExecuted` is true, and only the caller can tell what to do;
/// a transaction whose compares make a repetition harmless can say `mayRepeat`.
///
/// **Time.** Every call ends within its timeout. Cancelling the task that made it ends it with
/// `CancellationError`; the server is told, and a write may have been executed all the same.
///
/// **Watches** go on across lost connections, dead members and changes of leader, without a gap and without a
/// repetition. A watch with a slow reader uses bounded memory and loses nothing.
///
/// **Leases** are kept by a ``LeaseKeeper``, which says until when they are certain. A write under a lock or as a
/// leader is safe only if the write itself checks that the lock is still held: by ``Lock/condition``, or by a read as
/// above.
///
/// **A restored store** has another cluster id, and its revisions mean something else. At the first answer with another id, every
/// watch ends with ``WatchUpdate/compacted(_:)`` and every ``LeaseKeeper`` loses its lease, so their users read again and start over.
/// ``EtcdClientOptions/onStoreReplaced`` reports it.
///
/// **Other calls** are made by ``call(_:_:timeout:mayRepeat:needsLeader:at:)`` and ``open(_:needsLeader:timeout:)`` with the API's
/// own messages (module EtcdAPI).
///
/// A client is safe to share between tasks; one a process is enough. End it with ``close()``.
public final class EtcdClient: Sendable {
    let options: EtcdClientOptions
    let pool: ConnectionPool
    let login: Login
    let multiplexer: WatchMultiplexer
    let identity: StoreIdentity
    private let endpointSync: EndpointSync
    let givenEndpoints: [EtcdEndpoint]

    /// Connects to nothing yet.
    ///
    /// - Parameter endpoints: at least one.
    /// - Throws: ``EtcdError`` (invalidArgument), also if the files of ``EtcdClientOptions/tls`` cannot be used.
    public init(
        endpoints: [EtcdEndpoint], options: EtcdClientOptions = EtcdClientOptions(),
        group: any EventLoopGroup = MultiThreadedEventLoopGroup.singleton
    ) throws(EtcdError) {
        guard !endpoints.isEmpty else { throw EtcdError(.invalidArgument, "a client needs at least one endpoint") }
        self.options = options
        let endpoints = endpoints.map { $0.resolved(hasTLSSettings: options.tls != nil) }
        givenEndpoints = endpoints
        let dialler = try Dialler(options.tls)
        let endpointSync = EndpointSync()
        self.endpointSync = endpointSync
        identity = StoreIdentity(onReplacement: options.onStoreReplaced)
        pool = ConnectionPool(endpoints: endpoints, options: options, dialler: dialler, group: group) {
            endpointSync.connectionLost()
        }
        login = Login(options: options, pool: pool)
        multiplexer = WatchMultiplexer(pool: pool, login: login, identity: identity, options: options)
        if let interval = options.endpointSyncInterval { endpointSync.start(every: interval, for: self) }
    }

    /// - Parameter endpoints: `host:port`, or URLs with `http`, `https`, `unix` or `unixs`.
    public convenience init(
        endpoints: [String], options: EtcdClientOptions = EtcdClientOptions()
    ) throws(EtcdError) {
        var parsed: [EtcdEndpoint] = []
        for text in endpoints { parsed.append(try EtcdEndpoint(text)) }
        try self.init(endpoints: parsed, options: options)
    }

    /// The endpoints among which calls currently rotate.
    public var endpoints: [EtcdEndpoint] {
        get async { await pool.endpoints }
    }

    /// Ends all connections. Calls under way and watches fail; leases are no longer kept.
    public func close() async {
        endpointSync.stop()
        await multiplexer.close()
        await pool.close()
    }

    /// Logs in now, so that a wrong password shows before the first call. Calls log in by themselves.
    public func logIn(timeout: Duration? = nil) async throws {
        guard login.isRenewable else { return }
        let deadline = ContinuousClock.now + (timeout ?? options.requestTimeout)
        let pick = try await pool.pick(before: deadline)
        _ = try await login.ticket(for: pick, before: deadline)
    }

    /// The timeout of a call that specifies none.
    package var requestTimeout: Duration { options.requestTimeout }

    /// The token that calls carry now, with which another client of the same user can start.
    package var currentToken: String? {
        get async { await login.token }
    }

    /// Returns a client of one announced URL, with this one's TLS settings and user. The caller closes it.
    ///
    /// - Returns: nil for a URL that ``syncEndpoints(timeout:)`` would not follow.
    package func sibling(at url: String) async -> (client: EtcdClient, endpoint: EtcdEndpoint)? {
        guard let endpoint = Self.usable([url], given: givenEndpoints, hasTLSSettings: options.tls != nil).first else {
            return nil
        }
        var own = EtcdClientOptions()
        own.tls = options.tls
        own.credentials = options.credentials
        own.authenticationToken = await currentToken
        return (try? EtcdClient(endpoints: [endpoint], options: own)).map { ($0, endpoint) }
    }

    // MARK: Calls

    /// Calls any method of the API with its own messages, under the client's rules for retries.
    ///
    /// - Parameters:
    ///   - timeout: for all attempts together; nil takes the client's `requestTimeout`.
    ///   - mayRepeat: a write may be sent again although it may have been executed.
    ///   - needsLeader: false lets a member that has no leader answer a read by itself, if it can.
    ///   - endpoint: asks this member and no other, with a leader or without.
    public func call<Request, Response>(
        _ method: EtcdMethod<Request, Response>, _ request: Request, timeout: Duration? = nil,
        mayRepeat: Bool = false, needsLeader: Bool = true, at endpoint: EtcdEndpoint? = nil
    ) async throws -> Response {
        try await timedCall(
            method, request, timeout: timeout ?? options.requestTimeout, attemptTimeout: options.attemptTimeout,
            mayRepeat: mayRepeat, needsLeader: needsLeader, at: endpoint
        ).response
    }

    /// Reads again for as long as the cluster does not answer, each time until the read's own time is up.
    func untilAnswered<Answer>(_ read: () async throws -> Answer) async throws -> Answer {
        while true {
            do { return try await read() } catch let error as EtcdError where error.isOutage { continue }
        }
    }

    /// - Returns: the answer, and when the attempt that it answers was begun.
    func timedCall<Request, Response>(
        _ method: EtcdMethod<Request, Response>, _ request: Request, timeout: Duration, attemptTimeout: Duration,
        mayRepeat: Bool = false, needsLeader: Bool = true, at endpoint: EtcdEndpoint? = nil
    ) async throws -> (response: Response, sentAt: ContinuousClock.Instant) {
        let deadline = ContinuousClock.now + timeout
        let repeats = method.isRepeatable || mayRepeat
        let requiresLeader = options.requireLeader && needsLeader && method.isRepeatable && endpoint == nil
        let message: [UInt8]
        do { message = try request.serializedBytes() } catch {
            throw EtcdError(.invalidArgument, "the request cannot be encoded: \(error)")
        }
        // These describe the earlier attempts.
        var mayHaveBeenExecuted = false
        var lastFailure: RPCError?
        var loginRetries = LoginRetries()
        var lateAttempt: (endpoint: EtcdEndpoint, allowed: Duration)?
        while true {
            let pick: ConnectionPool.Pick
            let ticket: Login.Ticket
            do {
                pick = try await pool.pick(before: deadline, only: endpoint, avoidsSuspects: !requiresLeader)
                ticket = try await login.ticket(for: pick, before: deadline)
            } catch var error as EtcdError {
                // The last attempt's error is more useful than the timeout.
                if error.code == .unavailable, error.tlsFailure == nil, let lastFailure {
                    error = EtcdError(lastFailure)
                }
                error.mayHaveBeenExecuted = mayHaveBeenExecuted
                throw error
            }
            let metadata = options.metadata(requiresLeader: requiresLeader, token: ticket.token)
            let sentAt = ContinuousClock.now
            let left = max(deadline - sentAt, .milliseconds(1))
            // An endpoint that is asked again gets twice the time. Equal attempts would all fail if it is only slow.
            let patience = lateAttempt.flatMap { $0.endpoint == pick.endpoint ? $0.allowed * 2 : nil } ?? attemptTimeout
            let allowed = repeats ? min(left, patience) : left
            do {
                let answer = try await pick.client.unary(
                    path: method.path, message: message, metadata: metadata, timeout: TimeAmount(allowed))
                if pick.isSuspect { await pool.succeeded(pick.endpoint) }
                let response = try Response(serializedBytes: answer)
                // A member that is asked by name, or without a leader, may be left over from another cluster.
                if endpoint == nil, needsLeader, let header = method.header?(response),
                    identity.observe(header.clusterID)
                {
                    await multiplexer.endWatches(ofOtherClustersThan: header)
                }
                return (response, sentAt)
            } catch let error as RPCError {
                if Task.isCancelled { throw CancellationError() }
                if try await login.prepareRetry(of: ticket, after: EtcdError(error), &loginRetries, before: deadline) {
                    continue
                }
                let isAttemptOver = error.code == .deadlineExceeded && allowed < left
                if isAttemptOver { lateAttempt = (pick.endpoint, allowed) }
                let isTransient = RetryRules.isTransient(error) || isAttemptOver
                if isTransient || error.code == .deadlineExceeded {
                    await pool.failed(pick, EtcdError(error))
                }
                lastFailure = error
                let isNotExecuted = RetryRules.isNotExecuted(error)
                mayHaveBeenExecuted = mayHaveBeenExecuted || (!method.isRepeatable && !isNotExecuted)
                guard isTransient, repeats || isNotExecuted, ContinuousClock.now < deadline else {
                    throw EtcdError(error, mayHaveBeenExecuted: mayHaveBeenExecuted)
                }
            } catch {
                throw EtcdError(
                    .internal, "\(pick.endpoint) sent an answer that cannot be read: \(error)",
                    mayHaveBeenExecuted: !method.isRepeatable)
            }
        }
    }
}

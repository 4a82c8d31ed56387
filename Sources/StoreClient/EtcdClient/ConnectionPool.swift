import GRPC
import NIOCore
import NIOPosix

/// One connection to each endpoint, opened when there is something to ask and again after it was lost.
/// Calls go round the connected endpoints that have not just failed; connecting to one never delays a call that another can take.
actor ConnectionPool {
    /// The connection for one call.
    struct Pick: Sendable {
        let endpoint: EtcdEndpoint
        let client: RPCClient
        /// It failed lately: report its next success.
        let isSuspect: Bool
    }

    private struct EndpointState {
        var client: RPCClient?
        var isConnecting = false
        var backOff = EndpointPause()
        var failure = ""
        /// Set if the last connection has failed in its handshake.
        var tlsFailure: EtcdError.TLSFailure?
    }

    private let options: EtcdClientOptions
    let dialler: Dialler
    private let group: any EventLoopGroup
    private let onLoss: @Sendable () -> Void
    private var rotation: [EtcdEndpoint]
    private var states: [EtcdEndpoint: EndpointState] = [:]
    /// Connections that get no more calls, until they are closed.
    private var retired: [ObjectIdentifier: RPCClient] = [:]
    private var turn = 0
    private var isClosed = false
    private var hasEverConnected = false
    private var waiters: [Int: CheckedContinuation<Void, Never>] = [:]
    private var nextWaiter = 0

    /// - Parameter onLoss: called when a connection has ended or no longer answers.
    init(
        endpoints: [EtcdEndpoint], options: EtcdClientOptions, dialler: Dialler, group: any EventLoopGroup,
        onLoss: @escaping @Sendable () -> Void
    ) {
        self.onLoss = onLoss
        rotation = endpoints
        self.options = options
        self.dialler = dialler
        self.group = group
        // Not every client begins with the same member.
        turn = Int.random(in: 0..<max(endpoints.count, 1))
    }

    var endpoints: [EtcdEndpoint] { rotation }

    /// A connection for the next call.
    ///
    /// - Parameters:
    ///   - deadline: nil waits for ever.
    ///   - only: this endpoint and no other; it need not be one of those that calls go round.
    ///   - avoidsSuspects: prefers endpoints that have not failed lately. A member without a leader refuses a call that
    ///     requires one at once, and lets any other wait until its time is up. So only the first kind should test it.
    func pick(before deadline: ContinuousClock.Instant?, only: EtcdEndpoint? = nil, avoidsSuspects: Bool = false)
        async throws -> Pick
    {
        while true {
            try Task.checkCancellation()
            guard !isClosed else { throw EtcdError.clientClosed }
            let now = ContinuousClock.now
            let candidates = only.map { [$0.resolved(hasTLSSettings: options.tls != nil)] } ?? rotation
            for endpoint in candidates { connectIfDue(endpoint, now) }
            if avoidsSuspects, let pick = nextReady(candidates.filter(isTrusted), now) { return pick }
            if let pick = nextReady(candidates, now) { return pick }
            if let deadline, now >= deadline { throw unreachable(candidates) }
            // Settings that have never worked are a mistake. Later such a failure may pass, as when certificates are replaced.
            if !hasEverConnected, let refusal = refusalByTLS(candidates) { throw refusal }
            let due = candidates.compactMap { endpoint in
                states[endpoint].flatMap { $0.isConnecting ? nil : $0.backOff.notBefore }
            }
            await waitForChange(until: ([deadline].compactMap(\.self) + due).min())
        }
    }

    /// The process's own member always counts, because the others may demand a login that this client does not have.
    private func isTrusted(_ endpoint: EtcdEndpoint) -> Bool {
        endpoint.isOwnMember || states[endpoint]?.backOff.failures == 0
    }

    private func nextReady(_ candidates: [EtcdEndpoint], _ now: ContinuousClock.Instant) -> Pick? {
        // The process's own member goes first, because the others may demand a login that this client does not have.
        if let own = candidates.first(where: \.isOwnMember), let state = states[own], state.backOff.isDue(now) {
            if let client = state.client {
                return Pick(endpoint: own, client: client, isSuspect: state.backOff.failures > 0)
            }
            if state.backOff.failures == 0 { return nil }
        }
        for offset in candidates.indices {
            let index = (turn + offset) % candidates.count
            let endpoint = candidates[index]
            guard let state = states[endpoint], let client = state.client, state.backOff.isDue(now) else { continue }
            if candidates.count > 1 { turn = index + 1 }
            return Pick(endpoint: endpoint, client: client, isSuspect: state.backOff.failures > 0)
        }
        return nil
    }

    private func unreachable(_ candidates: [EtcdEndpoint]) -> EtcdError {
        let failures = candidates.map { endpoint in
            let failure = states[endpoint]?.failure ?? ""
            return failure.isEmpty ? "\(endpoint): no answer yet" : "\(endpoint): \(failure)"
        }
        var error = EtcdError(.unavailable, "no endpoint answered in time: " + failures.joined(separator: "; "))
        error.tlsFailure = candidates.lazy.compactMap { self.states[$0]?.tlsFailure }.first
        return error
    }

    /// Returns an error if the handshake with each of the endpoints has just failed.
    private func refusalByTLS(_ candidates: [EtcdEndpoint]) -> EtcdError? {
        let failed = candidates.compactMap { states[$0] }.filter { !$0.isConnecting && $0.tlsFailure != nil }
        guard failed.count == candidates.count else { return nil }
        // Use `unauthenticated` and not `unavailable`. Callers retry an unavailable call without a pause, because it has
        // usually waited for its whole timeout. This error comes at once, so they would spin.
        var error = EtcdError(local: .unauthenticated, failed.map(\.failure).joined(separator: "; "))
        error.tlsFailure = failed.first?.tlsFailure
        return error
    }

    // MARK: Outcomes of calls

    func succeeded(_ endpoint: EtcdEndpoint) { states[endpoint]?.backOff.succeeded() }

    /// Records a failure that the endpoint is to blame for, so that calls avoid the endpoint for a while.
    func failed(_ pick: Pick, _ error: EtcdError) async {
        states[pick.endpoint]?.failure = error.message
        states[pick.endpoint]?.backOff.failed(.now, limits: options.backOff)
        let isLost = RetryRules.isConnectionLost(error.origin)
        guard states[pick.endpoint]?.client === pick.client else { return }
        if isLost {
            states[pick.endpoint]?.client = nil
            await pick.client.close()
        } else if await pick.client.isUnresponsive, states[pick.endpoint]?.client === pick.client {
            // The next call takes a new connection. Calls on this one get time to finish, in case it is only slow.
            states[pick.endpoint]?.client = nil
            retire(pick.client)
            onLoss()
        }
    }

    private func retire(_ client: RPCClient) {
        retired[ObjectIdentifier(client)] = client
        let grace = options.requestTimeout
        Task {
            try? await Task.sleep(for: grace)
            await client.close()
            retired[ObjectIdentifier(client)] = nil
        }
    }

    private func connectIfDue(_ endpoint: EtcdEndpoint, _ now: ContinuousClock.Instant) {
        var state = states[endpoint] ?? EndpointState()
        if state.client == nil, !state.isConnecting, state.backOff.isDue(now) {
            state.isConnecting = true
            Task {
                do throws(EtcdError) {
                    await connected(endpoint, try await dialler.connect(to: endpoint, group: group, options: options))
                } catch { connectFailed(endpoint, error) }
            }
        }
        states[endpoint] = state
    }

    private func connected(_ endpoint: EtcdEndpoint, _ client: RPCClient) async {
        guard !isClosed, states[endpoint] != nil else {
            await client.close()
            return
        }
        states[endpoint]?.isConnecting = false
        states[endpoint]?.client = client
        states[endpoint]?.tlsFailure = nil
        hasEverConnected = true
        client.closed.whenComplete { [weak self] _ in
            Task { await self?.lost(endpoint, client) }
        }
        wakeAll()
    }

    private func connectFailed(_ endpoint: EtcdEndpoint, _ error: EtcdError) {
        states[endpoint]?.isConnecting = false
        states[endpoint]?.failure = error.message
        states[endpoint]?.tlsFailure = error.tlsFailure
        states[endpoint]?.backOff.failed(.now, limits: options.backOff)
        wakeAll()
    }

    private func lost(_ endpoint: EtcdEndpoint, _ client: RPCClient) {
        if states[endpoint]?.client === client { states[endpoint]?.client = nil }
        if rotation.contains(endpoint) { onLoss() }
    }

    // MARK: The set of endpoints

    /// Replaces the endpoints. Calls under way on one that is gone have their time to end.
    func setEndpoints(_ endpoints: [EtcdEndpoint]) {
        guard !endpoints.isEmpty, !isClosed, Set(endpoints) != Set(rotation) else { return }
        rotation = endpoints
        let removed = states.filter { !endpoints.contains($0.key) }
        for (endpoint, state) in removed {
            states[endpoint] = nil
            if let client = state.client { retire(client) }
        }
        wakeAll()
    }

    func close() async {
        isClosed = true
        let clients = states.values.compactMap(\.client) + retired.values
        states.removeAll()
        retired.removeAll()
        wakeAll()
        for client in clients { await client.close() }
    }

    // MARK: Waiting

    private func waitForChange(until instant: ContinuousClock.Instant?) async {
        let id = nextWaiter
        nextWaiter += 1
        let timer = instant.map { instant in
            Task {
                try? await Task.sleep(until: instant, clock: .continuous)
                wake(id)
            }
        }
        await withTaskCancellationHandler {
            await withCheckedContinuation { continuation in
                if Task.isCancelled || isClosed { continuation.resume() } else { waiters[id] = continuation }
            }
        } onCancel: {
            Task { await self.wake(id) }
        }
        timer?.cancel()
    }

    private func wake(_ id: Int) { waiters.removeValue(forKey: id)?.resume() }

    private func wakeAll() {
        let woken = waiters.values
        waiters.removeAll()
        for waiter in woken { waiter.resume() }
    }
}

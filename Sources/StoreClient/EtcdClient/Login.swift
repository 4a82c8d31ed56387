import EtcdAPI
import GRPC
import NIOCore

/// Keeps the token of a client's user. One login serves all calls that wait for a token.
///
/// A call takes a ``Ticket``. If the store refuses its token, the call discards the ticket, and the next one that needs a
/// ticket logs in. A refused login is not tried again before a pause that doubles; calls get its error meanwhile.
actor Login {
    /// The token for a call.
    struct Ticket: Sendable {
        /// nil if the store needs no login.
        var token: String?
        /// Counts the logins, so that a late refusal of an old token does not discard its successor.
        var generation = 0
    }

    private typealias Waiter = CheckedContinuation<Result<Ticket, EtcdError>?, Never>

    private static let pausesAfterRefusal = Duration.milliseconds(500) ... .seconds(10)

    private let credentials: EtcdCredentials?
    private let options: EtcdClientOptions
    private let pool: ConnectionPool
    private var current: Ticket?
    private var generation = 0
    private var attempt: Task<Void, Never>?
    private var refusal: EtcdError?
    private var pause = EndpointPause()
    private var waiters: [Int: Waiter] = [:]
    private var nextWaiter = 0

    init(options: EtcdClientOptions, pool: ConnectionPool) {
        credentials = options.credentials
        self.options = options
        self.pool = pool
        current = options.authenticationToken.map { Ticket(token: $0) }
    }

    /// Whether the client can get another token.
    nonisolated var isRenewable: Bool { credentials != nil }

    /// Returns the token for the next call, and logs in if there is none.
    ///
    /// - Parameter deadline: nil waits for as long as the store is unreachable.
    nonisolated func ticket(for pick: ConnectionPool.Pick, before deadline: ContinuousClock.Instant?) async throws
        -> Ticket
    {
        // A client without a user does not enter the actor.
        guard let credentials, !pick.endpoint.isOwnMember else { return Ticket(token: options.authenticationToken) }
        return try await ticket(of: credentials, before: deadline)
    }

    /// The latest token, if the store has not refused it.
    var token: String? { current?.token }

    /// Forgets a token that the store has refused.
    func discard(_ ticket: Ticket) {
        if current?.generation == ticket.generation { current = nil }
    }

    /// Discards the ticket if a new token may help against the error, and waits for the next attempt.
    ///
    /// - Returns: whether the caller should try again.
    nonisolated func prepareRetry(
        of ticket: Ticket, after error: EtcdError, _ retries: inout LoginRetries,
        before deadline: ContinuousClock.Instant
    ) async throws -> Bool {
        guard isRenewable, let pause = retries.pause(after: error, doubtsDenial: ticket.token == nil) else {
            return false
        }
        await discard(ticket)
        guard ContinuousClock.now + pause < deadline else { return false }
        if pause > .zero { try await Task.sleep(for: pause) }
        return true
    }

    private func ticket(of credentials: EtcdCredentials, before deadline: ContinuousClock.Instant?) async throws
        -> Ticket
    {
        var failure = EtcdError(local: .deadlineExceeded, "the login of \(credentials.user) got no answer in time")
        while true {
            try Task.checkCancellation()
            if let current { return current }
            if let refusal, !pause.isDue(.now) { throw refusal }
            if let deadline, ContinuousClock.now >= deadline { throw failure }
            // The login has a task of its own, because the caller that starts it may be cancelled.
            if attempt == nil { attempt = Task { finish(await authenticate(credentials)) } }
            switch await waitForLogin(until: deadline) {
            case .success(let ticket): return ticket
            case .failure(let error) where Self.isOutage(error): failure = error
            case .failure(let error): throw error
            case nil: continue
            }
        }
    }

    private static func isOutage(_ error: EtcdError) -> Bool {
        error.code == .deadlineExceeded || RetryRules.isTransient(RPCError(error))
    }

    private func finish(_ outcome: Result<String?, EtcdError>) {
        attempt = nil
        generation += 1
        let result = outcome.map { Ticket(token: $0, generation: generation) }
        switch result {
        case .success(let ticket):
            current = ticket
            refusal = nil
            pause.succeeded()
        case .failure(let error) where !Self.isOutage(error):
            refusal = error
            pause.failed(.now, limits: Self.pausesAfterRefusal)
        case .failure: break
        }
        let woken = waiters.values
        waiters.removeAll()
        for waiter in woken { waiter.resume(returning: result) }
    }

    // MARK: Asking the store

    /// Returns the token, or nil if logins are off.
    private func authenticate(_ credentials: EtcdCredentials) async -> Result<String?, EtcdError> {
        do {
            var request = Etcdserverpb_AuthenticateRequest()
            request.name = credentials.user
            request.password = try credentials.password()
            let answer = try await send(try request.serializedBytes())
            let token = try Etcdserverpb_AuthenticateResponse(serializedBytes: answer).token
            guard EtcdClientOptions.isToken(token) else {
                return .failure(EtcdError(local: .internal, "the store sent a token that no header can carry"))
            }
            return .success(token)
        } catch let error as EtcdError {
            return error.loginReason == .authenticationNotEnabled ? .success(nil) : .failure(error)
        } catch {
            return .failure(EtcdError(local: .internal, "the answer to the login cannot be read: \(error)"))
        }
    }

    /// Asks one member after the other until one answers.
    private func send(_ message: [UInt8]) async throws -> [UInt8] {
        let timeout = max(options.requestTimeout, .seconds(1))
        let deadline = ContinuousClock.now + timeout
        // Checking a password is slow on purpose, so a member gets more time than for a read.
        let patience = await pool.endpoints.count > 1 ? max(options.attemptTimeout, timeout / 2) : timeout
        let metadata = options.metadata(requiresLeader: options.requireLeader, token: nil)
        while true {
            let pick = try await pool.pick(before: deadline)
            let allowed = min(patience, max(deadline - .now, .milliseconds(1)))
            do {
                return try await pick.client.unary(
                    path: EtcdMethod.authenticate.path, message: message, metadata: metadata,
                    timeout: TimeAmount(allowed))
            } catch let error as RPCError {
                let failure = EtcdError(error)
                guard Self.isOutage(failure) else { throw failure }
                await pool.failed(pick, failure)
                guard ContinuousClock.now < deadline else { throw failure }
            }
        }
    }

    // MARK: Waiting

    /// Returns nil at the deadline, or when the task is cancelled.
    private func waitForLogin(until deadline: ContinuousClock.Instant?) async -> Result<Ticket, EtcdError>? {
        let id = nextWaiter
        nextWaiter += 1
        let timer = deadline.map { deadline in
            Task {
                try? await Task.sleep(until: deadline, clock: .continuous)
                giveUp(id)
            }
        }
        defer { timer?.cancel() }
        return await withTaskCancellationHandler {
            await withCheckedContinuation { continuation in
                if Task.isCancelled { continuation.resume(returning: nil) } else { waiters[id] = continuation }
            }
        } onCancel: {
            Task { await self.giveUp(id) }
        }
    }

    private func giveUp(_ id: Int) { waiters.removeValue(forKey: id)?.resume(returning: nil) }
}

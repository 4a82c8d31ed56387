/// Follows the one log with an ``AccessModel``, and knows the rights at every index and the verdict on every proposal.
struct AccessLedger {
    enum Verdict: Equatable {
        /// The caller may not make the request.
        case forbidden
        /// An auth command was admitted, and failed.
        case failed(AuthError)
        /// An auth command succeeded, and left this auth revision.
        case done(revision: UInt64)
    }

    /// The model after each auth command that succeeded.
    private var states: [(from: LogIndex, model: AccessModel)] = []
    private(set) var model = AccessModel()
    /// A command of the store that was admitted has no verdict here.
    private(set) var verdicts: [RequestID: Verdict] = [:]

    func model(at index: LogIndex) -> AccessModel { states.last { $0.from <= index }?.model ?? AccessModel() }

    /// The states that began after one index, up to and including another.
    func states(after first: LogIndex, through last: LogIndex) -> [(from: LogIndex, model: AccessModel)] {
        states.reversed().prefix { $0.from > first }.filter { $0.from <= last }.reversed()
    }

    /// - Returns: whether the command of the store is to be applied.
    mutating func admits(_ command: StoreCommand, of proposal: Proposal, _ leases: LeaseTable) -> Bool {
        if !model.isOn || model.permits(AccessModel.needs(of: command, leases), to: proposal.caller) { return true }
        verdicts[proposal.requestID] = .forbidden
        return false
    }

    /// - Returns: whether the caller was admitted and the command succeeded.
    mutating func apply(_ command: AuthCommand, of proposal: Proposal, at index: LogIndex) -> Bool {
        let isLogin = if case .login = command { true } else { false }
        guard isLogin || model.permits([.root], to: proposal.caller) else {
            verdicts[proposal.requestID] = .forbidden
            return false
        }
        if let error = model.apply(command) {
            verdicts[proposal.requestID] = .failed(error)
            return false
        }
        verdicts[proposal.requestID] = .done(revision: model.revision)
        states.append((index, model))
        return true
    }

    /// Fails unless a member's answer is the model's verdict.
    func check(_ answer: Answer, of member: MemberID) throws {
        let verdict = verdicts[answer.requestID]
        let agrees: Bool
        switch answer.outcome {
        case .refused(let error):
            let ofCallers: [AuthError] = [.userEmpty, .oldRevision, .invalidToken, .userNotFound, .permissionDenied]
            agrees = verdict == .failed(error) || verdict == .forbidden && ofCallers.contains(error)
        case .auth(let revision): agrees = verdict == .done(revision: revision)
        case .loggedIn(let login):
            agrees =
                if case .simpleToken(_, let revision) = login.caller { verdict == .done(revision: revision) } else {
                    false
                }
        case .command, .membership: agrees = verdict == nil
        }
        guard !agrees else { return }
        let expected = verdict.map { "\($0)" } ?? "permitted"
        throw Violation("member \(member) judges a proposal wrongly: it answers \(answer.outcome), not \(expected)")
    }
}

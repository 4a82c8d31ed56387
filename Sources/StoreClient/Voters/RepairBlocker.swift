/// The reason why self-repair cannot go on.
public struct RepairBlocker: Hashable, Sendable, Codable, CustomStringConvertible {
    /// The raw values are the labels in `/metrics`.
    public enum Kind: String, Sendable, Codable, CaseIterable {
        case noQuorum = "no-quorum"
        case noProxy = "no-proxy"
        /// Without the voter that is to leave, the others would have no quorum.
        case quorumAtRisk = "quorum-at-risk"
        case catchingUp = "catching-up"
        case successorFailed = "successor-failed"
        case damagedLearner = "damaged-learner"
        case tooManyLearners = "too-many-learners"
        case storeFull = "store-full"
        case unreadableRecord = "unreadable-record"
        case requestFailed = "request-failed"
    }

    public var kind: Kind
    /// The machine concerned, if there is one.
    public var name: String?
    /// The store's answer, if it has refused a step.
    public var answer: String?

    package init(_ kind: Kind, name: String? = nil, answer: String? = nil) {
        self.kind = kind
        self.name = name
        self.answer = answer
    }

    /// The reason and the next step, for people.
    public var description: String {
        let machine = name ?? "a machine"
        let sentence =
            switch kind {
            case .noQuorum: "too few voters answer; start the others"
            case .noProxy where name == nil:
                "no proxy can become a voter; start another gulpd, or want fewer by gulpctl member voters N"
            case .noProxy: "no proxy can replace \(machine); start another gulpd, or use member remove and add"
            case .quorumAtRisk: "without \(machine), too few voters would answer; start the others"
            case .catchingUp: "\(machine) has not caught up yet"
            case .successorFailed:
                "\(machine) failed to join; read its log, and check that its peer URLs can be reached"
            case .damagedLearner: "the learner \(machine) is damaged; remove it and add it again"
            case .tooManyLearners: "other learners have used up --max-learners; promote or remove one"
            case .storeFull: "the store is full; free some space, then run gulpctl alarm disarm"
            case .unreadableRecord: "the key \(RepairRecords.current) does not hold the record of a repair; delete it"
            case .requestFailed: "a request to the store has failed"
            }
        return sentence + (answer.map { " (\($0))" } ?? "")
    }
}

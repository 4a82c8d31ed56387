import ByteCoding

/// A single change of the list of members.
public enum MemberListChange: Sendable, Equatable {
    /// Adds a member with an unused id. Its attributes say whether it is a learner or a voter.
    case add(MemberAttributes)
    /// A learner becomes a voter.
    case promote(MemberID)
    /// A voter becomes a learner.
    case demote(MemberID)
    /// Removes a member permanently: its id is never used again.
    case remove(MemberID)
    case update(MemberID, peerURLs: [String])
    /// Changes nothing. The leader puts it into the log in place of a change that breaks the ``MembershipRules``.
    case refusal(MembershipError)
}

/// A proposed change of the members. The log holds it as the context of a configuration change: consensus reads that
/// change, and the list of members reads this proposal.
public struct MembershipProposal: Sendable, Equatable {
    public var requestID: RequestID
    /// As in ``Proposal``.
    public var caller: Caller
    /// A single change is made directly. Several are made together, through a joint configuration. (Dissertation, 4.3.)
    public var changes: [MemberListChange]

    public init(requestID: RequestID, caller: Caller = .anonymous, changes: [MemberListChange]) {
        precondition(!changes.isEmpty && changes.count <= Int(UInt16.max), "a proposal changes something, and not all")
        self.requestID = requestID
        self.caller = caller
        self.changes = changes
    }

    /// Returns the configuration change that carries this proposal.
    func confChange(origin: MemberID) -> ConfChangeV2 {
        let proposal = Proposal(origin: origin, requestID: requestID, caller: caller, command: .members(changes))
        return ConfChangeV2(changes: changes.map(\.memberChange), context: proposal.encoded())
    }
}

/// Why a change of the members changed nothing. `message` is etcd's text on the wire where etcd has the case.
/// The log holds the raw values, so they never change.
public enum MembershipError: String, Error, Sendable, Equatable, Hashable {
    case memberExists
    case memberNotFound
    /// Its id was removed once; a member that comes back does so under a new one.
    case memberRemoved
    case peerURLExists
    case notLearner
    /// Only a voter can be demoted.
    case notVoter
    /// Nobody would be left to vote.
    case noVoters
    /// A change of several members is not finished yet.
    case inTransition
    /// The learner does not answer, or lacks committed entries.
    case learnerNotReady
    case tooManyLearners
    /// Too few voters answer the leader.
    case unhealthy
    /// Too few voters have ever started.
    case notEnoughStarted

    public var message: String {
        switch self {
        case .memberExists: "etcdserver: member ID already exist"
        case .memberNotFound: "etcdserver: member not found"
        case .memberRemoved: "etcdserver: the member has been permanently removed from the cluster"
        case .peerURLExists: "etcdserver: Peer URLs already exists"
        case .notLearner: "etcdserver: can only promote a learner member"
        case .notVoter: "etcdserver: can only demote a voting member"
        case .noVoters, .notEnoughStarted: "etcdserver: re-configuration failed due to not enough started members"
        case .learnerNotReady: "etcdserver: can only promote a learner member which is in sync with leader"
        case .tooManyLearners: "etcdserver: too many learner members in cluster"
        case .unhealthy: "etcdserver: unhealthy cluster"
        case .inTransition: "etcdserver: another change of the members is not finished"
        }
    }
}

extension MemberListChange {
    /// The part of the change that concerns consensus.
    public var memberChange: MemberChange {
        switch self {
        case .add(let member): MemberChange(member.isLearner ? .addLearner : .addVoter, member.id)
        case .promote(let id): MemberChange(.addVoter, id)
        case .demote(let id): MemberChange(.addLearner, id)
        case .remove(let id): MemberChange(.remove, id)
        case .update(let id, _): MemberChange(.update, id)
        case .refusal: MemberChange(.update, .none)
        }
    }

    private enum Kind: UInt8 {
        case add = 1
        case promote, demote, remove, update
    }

    /// Kind (1), then the member's attributes, or its id (8) and for an update the list of URLs.
    ///
    /// A refusal is written as an update of member 0, so a program that knows no refusals changes nothing either.
    func encode(into out: inout [UInt8]) {
        func begin(_ kind: Kind, _ id: MemberID) {
            out.append(kind.rawValue)
            out.appendLittleEndian(id.rawValue)
        }
        switch self {
        case .add(let member):
            out.append(Kind.add.rawValue)
            member.encode(into: &out)
        case .promote(let id): begin(.promote, id)
        case .demote(let id): begin(.demote, id)
        case .remove(let id): begin(.remove, id)
        case .update(let id, let peerURLs):
            begin(.update, id)
            out.appendTexts(peerURLs)
        case .refusal(let error):
            begin(.update, .none)
            out.appendTexts([error.rawValue])
        }
    }

    init(decoding reader: inout ByteReader) throws {
        let byte = try reader.integer(UInt8.self)
        switch Kind(rawValue: byte) {
        case .add: self = .add(try MemberAttributes(decoding: &reader))
        case .promote: self = .promote(MemberID(try reader.integer(UInt64.self)))
        case .demote: self = .demote(MemberID(try reader.integer(UInt64.self)))
        case .remove: self = .remove(MemberID(try reader.integer(UInt64.self)))
        case .update:
            let (id, texts) = (MemberID(try reader.integer(UInt64.self)), try reader.texts())
            let error = id == .none ? texts.first.flatMap(MembershipError.init(rawValue:)) : nil
            self = error.map { .refusal($0) } ?? .update(id, peerURLs: texts)
        case nil: throw ProposalError.unknownCommand(byte)
        }
    }
}

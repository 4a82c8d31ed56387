import ByteCoding

/// A login that went through the log. Every member learns the simple token from it.
public struct GrantedLogin: Sendable, Equatable {
    /// The caller of all requests that carry the token.
    public var caller: Caller
    /// The digest that the proposer gave.
    public var token: [UInt8]
    /// The login's entry. A member must have applied it before it calls the token unknown.
    public var index: LogIndex
}

/// The reason why a cluster cannot have users and roles yet: some members could not read such an entry.
public struct LoginsObstacle: Error, Sendable, Equatable {
    /// The members that run an older program, or have never started.
    public var members: [MemberAttributes]

    public var message: String {
        let names = members.map { $0.name.isEmpty ? String($0.id.rawValue, radix: 16) : $0.name }
        let cause =
            names.isEmpty
            ? "this member does not know the others yet"
            : "these run an older gulpd or have never started: \(names.joined(separator: ", "))"
        return "users and roles need a gulpd with logins on every member, and \(cause); upgrade, start or remove them, "
            + "then try again"
    }
}

extension ApplyMachine {
    /// Why no auth command may be proposed now; nil if it may.
    ///
    /// It is enough that all members have published the version. The command then raises the cluster's version itself,
    /// so a new cluster need not wait for its leader to do that.
    public var loginsObstacle: LoginsObstacle? {
        if clusterVersion >= .logins { return nil }
        let older = members.filter { $0.protocolVersion < .logins }
        return older.isEmpty && !members.isEmpty ? nil : LoginsObstacle(members: older)
    }

    /// Decides a request by this machine's users, roles and leases. It is `mutating` for the reason given at
    /// ``rangeFromMemory(_:effort:)``.
    public mutating func refusal(of request: AccessRequest, by caller: Caller) -> AuthError? {
        store.refusal(of: request, by: caller)
    }
}

extension HistoryLog {
    /// Adds users and roles to a history from which a member will start. Older programs would ignore them and serve
    /// everybody, so the history also gets a version that they refuse.
    package mutating func restoreAuth(_ auth: AuthState) {
        if auth.isPristine { return }
        auth.restore(into: &self)
        ProtocolVersion.logins.recordAsClusters(in: &self)
    }
}

/// A caller in a proposal: a word of 8 bytes, then the name with its length (2).
///
/// The word's highest byte is the kind of caller, and the others are the auth revision. Programs before
/// ``ProtocolVersion/logins`` refuse a proposal whose word is not zero, and ignore the name. So the anonymous caller is
/// all zeros, as they wrote it, and the member differs from it only by a name.
///
/// A principal has its role in place of the revision. Its key's id, its instance and its assignment follow the name.
extension Caller {
    private enum Kind: UInt8 { case nameless, signedToken, simpleToken, certificate, confined, principal }
    private static let memberMark: [UInt8] = [0]

    /// Whether programs before ``ProtocolVersion/logins`` accept a proposal of this caller.
    var isNameless: Bool { self == .anonymous || self == .member }

    package func encode(into out: inout [UInt8]) {
        func append(_ kind: Kind, _ name: some Collection<UInt8>, _ revision: UInt64 = 0) {
            out.appendLittleEndian(UInt64(kind.rawValue) << 56 | min(revision, AuthLimits.revision))
            // No user has a longer name. A name over the limit is encoded as the empty name, which has no rights either.
            let count = name.count <= AuthLimits.nameBytes ? name.count : 0
            out.appendLittleEndian(UInt16(count))
            if count > 0 { out.append(contentsOf: name) }
        }
        switch self {
        case .anonymous:
            out.appendPacked { fields in
                fields.littleEndian(UInt64(0))
                fields.littleEndian(UInt16(0))
            }
        case .member: append(.nameless, Self.memberMark)
        case .signedToken(let name, let revision): append(.signedToken, name.text.utf8, revision)
        case .simpleToken(let name, let revision): append(.simpleToken, name.text.utf8, revision)
        case .certificate(let name): append(.certificate, name.text.utf8)
        case .confined(let prefix): append(.confined, prefix)
        case .principal(let principal):
            append(.principal, principal.name.text.utf8, UInt64(principal.role.rawValue))
            out.appendPrefixed(principal.keyID.text.utf8)
            out.appendPrefixed(principal.instance.text.utf8)
            out.appendVarint(UInt64(bitPattern: principal.assignment))
        }
    }

    package init(decoding reader: inout ByteReader) throws {
        let word = try reader.integer(UInt64.self)
        let length = try reader.integer(UInt16.self)
        if word == 0, length == 0 {
            self = .anonymous
            return
        }
        guard let bytes = reader.slice(Int(length)) else { throw ProposalError.truncated }
        func name() throws -> AuthName {
            guard let name = AuthName(validating: bytes) else { throw ProposalError.invalidText }
            return name
        }
        let revision = word & AuthLimits.revision
        switch Kind(rawValue: UInt8(word >> 56)) {
        case .nameless where revision == 0 && bytes.elementsEqual(Self.memberMark): self = .member
        case .signedToken: self = .signedToken(try name(), revision: revision)
        case .simpleToken: self = .simpleToken(try name(), revision: revision)
        case .certificate where revision == 0: self = .certificate(try name())
        case .confined where revision == 0: self = .confined(prefix: Array(bytes))
        case .principal: self = .principal(try Principal(named: try name(), role: revision, decoding: &reader))
        default: throw ProposalError.unknownCaller
        }
    }
}

extension Principal {
    fileprivate convenience init(named name: AuthName, role: UInt64, decoding reader: inout ByteReader) throws {
        guard let role = UInt8(exactly: role).flatMap(Role.init) else { throw ProposalError.unknownCaller }
        guard let keyBytes = reader.prefixedSlice(), let instanceBytes = reader.prefixedSlice(),
            let assignment = reader.varint()
        else { throw ProposalError.truncated }
        guard let keyID = AuthName(validating: keyBytes), let instance = AuthName(validating: instanceBytes) else {
            throw ProposalError.invalidText
        }
        self.init(role, name: name, keyID: keyID, instance: instance, assignment: Int64(bitPattern: assignment))
    }
}

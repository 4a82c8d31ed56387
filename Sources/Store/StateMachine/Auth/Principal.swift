/// An identity of a secure cluster that a member has verified. Its rights follow from the ``Roster``.
///
/// It names no keys, so it adds few bytes to a log entry, however much its node runs. Voters and their administrators
/// have no principal: they act as ``Caller/member``.
public final class Principal: Hashable, Sendable {
    /// The numbers are part of the log's format.
    public enum Role: UInt8, Sendable, CaseIterable {
        case engine, gateway, analytics
        case worker
        case componentOnWorker
        /// A component on a voter. Its machine needs no record, because a founder has none at first.
        case componentOnVoter
        /// A user of the tables.
        case person
    }

    public let role: Role
    /// The machine's name, or the person's.
    public let name: AuthName
    /// The fingerprint of the machine's or the person's key. A revocation names it.
    public let keyID: AuthName
    /// A component's instance, and the create revision of its assignment.
    public let instance: AuthName
    public let assignment: Int64

    public init(_ role: Role, name: AuthName, keyID: AuthName, instance: AuthName = "", assignment: Int64 = 0) {
        self.role = role
        self.name = name
        self.keyID = keyID
        self.instance = instance
        self.assignment = assignment
    }

    public var isComponent: Bool { role == .componentOnWorker || role == .componentOnVoter }

    public static func == (a: Principal, b: Principal) -> Bool {
        a.role == b.role && a.name == b.name && a.keyID == b.keyID && a.instance == b.instance
            && a.assignment == b.assignment
    }

    public func hash(into hasher: inout Hasher) {
        hasher.combine(keyID)
        hasher.combine(assignment)
    }
}

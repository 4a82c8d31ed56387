/// The machines, revocations and assignments of a secure cluster, as far as rights follow from them.
///
/// It is derived from the store's keys alone and is never stored, so all members have the same one at each entry of the
/// log. The store keeps it up to date while logins are on.
public struct Roster: Sendable {
    /// The effect of a command on the roster.
    public struct Change: Sendable {
        public private(set) var isEmpty = true
        /// The machines that may have lost a right, themselves or for their components.
        public private(set) var losers: [AuthName] = []
        /// A key was revoked, which may be anybody's.
        public private(set) var revokes = false

        static let none = Change()
        static let gain = Change(isEmpty: false)
        static let revocation = Change(isEmpty: false, revokes: true)
        static func loss(of machine: AuthName) -> Change { Change(isEmpty: false, losers: [machine]) }

        mutating func formUnion(_ other: Change) {
            isEmpty = isEmpty && other.isEmpty
            losers += other.losers
            revokes = revokes || other.revokes
        }
    }

    struct Assignment: Sendable {
        let createRevision: Int64
        let assembly: AuthName
    }

    struct Node: Sendable {
        /// The value of the machine's record, and the fingerprint in it.
        var record: [UInt8]?
        var keyID: AuthName?
        var isDoor = false
        var assignments: [AuthName: Assignment] = [:]
        /// The assembly of each instance that has a preflight here.
        var preflights: [AuthName: AuthName] = [:]
        /// The rights of the components of each assigned assembly.
        var components: [AuthName: Rights] = [:]
        /// The assemblies that are assigned or have a preflight.
        var assemblies: [AuthName] = []
        var workerRights = Rights.none
    }

    private(set) var nodes = NameTable<Node>()
    private var revoked: Set<AuthName> = []
    /// The revision at which each assembly was launched.
    private(set) var launches = NameTable<Int64>()
    /// The store's revision that the roster has reached.
    var revision: Int64 = 0
    /// The nodes whose rights ``settle()`` must compute again.
    private var unsettled: Set<AuthName> = []

    /// An empty roster, which admits no worker and no component.
    public init() {}

    public func isRevoked(_ keyID: AuthName) -> Bool { !revoked.isEmpty && revoked.contains(keyID) }

    /// Returns the JSON of a machine's record, if it is the record of this key.
    public func record(ofMachine name: AuthName, keyID: AuthName) -> [UInt8]? {
        nodes[name].flatMap { $0.keyID == keyID ? $0.record : nil }
    }

    /// Notes that a key was put. Call ``settle()`` after the last change.
    /// - Parameter value: asked only of a machine's record.
    mutating func put(_ key: RosterKey, createRevision: Int64, value: () throws -> [UInt8]) rethrows -> Change {
        switch key {
        case .revocation(let keyID): return revoked.insert(keyID).inserted ? .revocation : .none
        case .specification(let assembly):
            guard launches[assembly] != createRevision else { return .none }
            launches[assembly] = createRevision
            return .gain
        case .machine(let node):
            let record = try value()
            let former = nodes[node]?.keyID
            let keyID = Self.keyID(in: record)
            let (wasIngressNode, isDoor) = (nodes[node]?.isDoor == true, Self.hasIngressLabel(record))
            self[node].record = record
            nodes[node]?.isDoor = isDoor
            nodes[node]?.keyID = keyID
            if keyID != former || isDoor != wasIngressNode { unsettled.insert(node) }
            if wasIngressNode, !isDoor { return .loss(of: node) }
            return former == nil || former == keyID ? .gain : .loss(of: node)
        case .assignment(let node, let instance, let assembly):
            guard nodes[node]?.assignments[instance]?.createRevision != createRevision else { return .none }
            self[node].assignments[instance] = Assignment(createRevision: createRevision, assembly: assembly)
            unsettled.insert(node)
            return .gain
        case .preflight(let node, let instance, let assembly):
            guard nodes[node]?.preflights[instance] == nil else { return .none }
            self[node].preflights[instance] = assembly
            unsettled.insert(node)
            return .gain
        }
    }

    /// Notes that a key was deleted. Call ``settle()`` after the last change.
    mutating func delete(_ key: RosterKey) -> Change {
        switch key {
        case .revocation(let keyID):
            revoked.remove(keyID)
            return .gain
        case .specification(let assembly):
            launches[assembly] = nil
            return .gain
        case .machine(let node):
            nodes[node]?.record = nil
            nodes[node]?.keyID = nil
            return unsettle(node)
        case .assignment(let node, let instance, _):
            nodes[node]?.assignments[instance] = nil
            return unsettle(node)
        case .preflight(let node, let instance, _):
            nodes[node]?.preflights[instance] = nil
            return unsettle(node)
        }
    }

    private mutating func unsettle(_ loser: AuthName) -> Change {
        unsettled.insert(loser)
        return .loss(of: loser)
    }

    /// A node, which a change creates if it is missing.
    private subscript(name: AuthName) -> Node {
        get { nodes[name] ?? Node() }
        _modify {
            var node = nodes[name].take() ?? Node()
            defer { nodes[name] = node }
            yield &node
        }
    }

    /// Computes the rights of the changed nodes, once for all changes of a transaction.
    mutating func settle() {
        guard !unsettled.isEmpty else { return }
        for name in exchange(&unsettled, with: []) {
            guard var node = nodes[name].take() else { continue }
            if node.record == nil, node.assignments.isEmpty, node.preflights.isEmpty { continue }
            let running = Set(node.assignments.values.map(\.assembly))
            let trying = Set(node.preflights.values).subtracting(running)
            let known = exchange(&node.components, with: [:])
            for assembly in running {
                node.components[assembly] = known[assembly] ?? PlatformRights.component(of: assembly)
            }
            node.assemblies = Array(running) + trying
            node.workerRights =
                node.keyID == nil
                ? .none
                : PlatformRights.worker(name, running: Array(running), trying: Array(trying), isDoor: node.isDoor)
            nodes[name] = node
        }
    }

    private static let keyIDMark = Array(#""machine":{"id":""#.utf8)

    /// The authority writes a record with sorted fields and without spaces. No string in it can contain the mark,
    /// because JSON escapes the quotes there. Any other value admits nobody.
    private static func keyID(in record: [UInt8]) -> AuthName? {
        guard let start = record.indices.first(where: { record[$0...].starts(with: keyIDMark) }) else { return nil }
        return AuthName(validating: record[(start + keyIDMark.count)...].prefix { $0 != UInt8(ascii: "\"") })
    }

    private static let ingressMarks = [#"{"door":"true""#, #","door":"true""#].map { Array($0.utf8) }

    /// Whether a machine's JSON record has the label `door=true`. A search for the bytes is safe: only labels have freely
    /// chosen field names, and JSON escapes the quotes inside a string, so no value can imitate the label.
    private static func hasIngressLabel(_ record: [UInt8]) -> Bool {
        ingressMarks.contains { mark in record.indices.contains { record[$0...].starts(with: mark) } }
    }
}

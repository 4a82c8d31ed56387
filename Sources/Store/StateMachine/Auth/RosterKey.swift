/// A key of the store from which rights follow.
enum RosterKey: Equatable {
    case machine(AuthName)
    case revocation(keyID: AuthName)
    case assignment(node: AuthName, instance: AuthName, assembly: AuthName)
    case preflight(node: AuthName, instance: AuthName, assembly: AuthName)
    case specification(assembly: AuthName)

    static let agents = Array("/megam/agents/".utf8)
    private static let assemblies = Array("/megam/assemblies/".utf8)
    private static let machines = Array(PlatformRights.machines.utf8)
    private static let revocations = Array("/gulp/trust/public/revoked/".utf8)

    /// The ranges that contain all such keys.
    static let ranges = [agents, assemblies, machines, revocations].map {
        KeyRange(key: $0, rangeEnd: $0.dropLast() + [UInt8(ascii: "0")])
    }

    /// Returns nil for any other key, and allocates nothing for a key outside ``ranges``.
    init?(_ key: [UInt8]) {
        if let parts = key.parts(after: Self.agents) {
            guard parts.count == 3, let node = AuthName(validating: parts[0]),
                let instance = AuthName(validating: parts[2]),
                let assembly = AuthName(validating: parts[2].prefix { $0 != UInt8(ascii: ".") }), !assembly.text.isEmpty
            else { return nil }
            if parts[1].elementsEqual("assignments".utf8) {
                self = .assignment(node: node, instance: instance, assembly: assembly)
            } else if parts[1].elementsEqual("preflights".utf8) {
                self = .preflight(node: node, instance: instance, assembly: assembly)
            } else {
                return nil
            }
        } else if let parts = key.parts(after: Self.assemblies) {
            guard parts.count == 2, parts[1].elementsEqual("spec".utf8), let assembly = AuthName(validating: parts[0])
            else { return nil }
            self = .specification(assembly: assembly)
        } else if let name = Self.name(in: key, after: Self.machines) {
            self = .machine(name)
        } else if let keyID = Self.name(in: key, after: Self.revocations) {
            self = .revocation(keyID: keyID)
        } else {
            return nil
        }
    }

    private static func name(in key: [UInt8], after prefix: [UInt8]) -> AuthName? {
        guard let parts = key.parts(after: prefix), parts.count == 1 else { return nil }
        return AuthName(validating: parts[0])
    }
}

extension [UInt8] {
    /// Splits the rest of a key at its first three slashes. Returns nil if the key lacks the prefix.
    func parts(after prefix: [UInt8]) -> [ArraySlice<UInt8>]? {
        guard count > prefix.count else { return nil }
        for index in prefix.indices where self[index] != prefix[index] { return nil }
        return self[prefix.count...].split(separator: UInt8(ascii: "/"), maxSplits: 3, omittingEmptySubsequences: false)
    }
}

extension Roster {
    /// Reads the roster from the keys that live now.
    init(of core: borrowing StoreCore, _ source: RecordSource) throws {
        self.init()
        for range in RosterKey.ranges {
            try core.index.visit(range) { key, entry in
                guard entry.isLive, let key = RosterKey(key) else { return true }
                _ = try put(key, createRevision: entry.createRevision) {
                    let record = try StoreCore.record(of: entry, source)
                    return Array(record[try KeyValueLayout(record).value])
                }
                return true
            }
        }
        settle()
        revision = core.revision
    }

    /// Follows those of the store's events that came after ``revision``.
    mutating func follow(_ events: [StoreEvent]) throws -> Change {
        var first = events.count
        while first > 0, events[first - 1].revision.main > revision { first -= 1 }
        var change = Change.none
        for index in first..<events.count {
            revision = events[index].revision.main
            guard let key = RosterKey(events[index].key) else { continue }
            if events[index].isDelete {
                change.formUnion(delete(key))
            } else {
                let record = events[index].record
                let layout = try KeyValueLayout(record)
                change.formUnion(put(key, createRevision: layout.createRevision) { Array(record[layout.value]) })
            }
        }
        settle()
        return change
    }
}

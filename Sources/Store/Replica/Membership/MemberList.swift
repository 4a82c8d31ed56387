import ByteCoding

/// Holds the configuration, the members' attributes and the ids of removed members. Every member checks and makes a
/// change in the same way, when it applies the change's entry.
struct MemberList: Sendable {
    /// Sorted by id.
    private(set) var members: [MemberAttributes]
    private(set) var configuration: ConfState
    /// The ids of removed members, sorted. No id is used again, so that two data directories never share one.
    private(set) var removed: [MemberID]

    /// Reads the list from the history.
    init(_ history: some HistoryLog, configuration: ConfState) throws {
        members = try MemberNotes.members(in: history)
        removed = try MemberNotes.removed(in: history)
        self.configuration = configuration
    }

    subscript(id: MemberID) -> MemberAttributes? { members.first { $0.id == id } }

    /// Records the members with which the cluster begins.
    mutating func found(_ founders: [MemberAttributes], _ history: inout some HistoryLog) {
        for member in founders { record(member, &history) }
        configuration = ConfState(voters: members.map(\.id))
    }

    /// Records the members of a running cluster. The configuration stays empty, so consensus asks for a snapshot.
    mutating func join(_ known: [MemberAttributes], _ history: inout some HistoryLog) {
        for member in known { record(member, &history) }
    }

    /// Records a member's name, client URLs and protocol version. Ignores a member that is not in the configuration.
    /// - Returns: whether the member is in the configuration.
    mutating func publish(_ member: MemberAttributes, _ history: inout some HistoryLog) -> Bool {
        guard var known = self[member.id] else { return false }
        known.name = member.name
        known.clientURLs = member.clientURLs
        known.protocolVersion = member.protocolVersion
        record(known, &history)
        return true
    }

    // MARK: Changes

    /// Makes a change, or says why it changes nothing.
    /// - Returns: the members that were removed.
    mutating func apply(
        _ changes: [MemberListChange], as change: ConfChangeV2, _ history: inout some HistoryLog
    ) throws -> Result<[MemberID], MembershipError> {
        // A change is checked against one set of members, and a joint configuration has two.
        guard configuration.votersOutgoing.isEmpty else { return .failure(.inTransition) }
        var new = members
        for change in changes {
            if let error = apply(change, to: &new) { return .failure(error) }
        }
        let after = try configuration.applying(change)
        let movesNobody = change.changes.allSatisfy { $0.kind == .update }
        // All other errors were ruled out, so consensus can only have refused because no voter would remain.
        guard movesNobody || after != configuration else { return .failure(.noVoters) }
        return .success(follow(after, new, &history))
    }

    /// Consensus leaves the joint configuration that a change of several members went through.
    /// - Returns: the members that were removed.
    mutating func leaveJoint(_ change: ConfChangeV2, _ history: inout some HistoryLog) throws -> [MemberID] {
        follow(try configuration.applying(change), members, &history)
    }

    /// Makes the list match the configuration. An outgoing voter stays a member, because its vote is still needed.
    private mutating func follow(
        _ after: ConfState, _ list: [MemberAttributes], _ history: inout some HistoryLog
    ) -> [MemberID] {
        configuration = after
        let standing = Set(after.voters + after.learners + after.votersOutgoing)
        var gone: [MemberID] = []
        for var member in list {
            guard standing.contains(member.id) else {
                gone.append(member.id)
                continue
            }
            member.isLearner = after.learners.contains(member.id)
            if self[member.id] != member { record(member, &history) }
        }
        for id in gone {
            members.removeAll { $0.id == id }
            history.setNote(MemberNotes.key(id), nil)
            removed.insert(id, at: removed.firstIndex { $0 > id } ?? removed.endIndex)
            history.setNote(MemberNotes.removedKey(id), MemberNotes.removedValue)
        }
        return gone
    }

    private func apply(_ change: MemberListChange, to list: inout [MemberAttributes]) -> MembershipError? {
        func position(_ id: MemberID) -> Int? { list.firstIndex { $0.id == id } }
        func isTaken(_ urls: [String], except id: MemberID) -> Bool {
            list.contains { $0.id != id && $0.peerURLs.contains(where: urls.contains) }
        }
        switch change {
        case .add(let member):
            if removed.contains(member.id) { return .memberRemoved }
            if member.id == .none || position(member.id) != nil { return .memberExists }
            if isTaken(member.peerURLs, except: member.id) { return .peerURLExists }
            list.append(member)
        case .promote(let id):
            guard let position = position(id) else { return absence(of: id) }
            guard list[position].isLearner else { return .notLearner }
            list[position].isLearner = false
        case .demote(let id):
            guard let position = position(id) else { return absence(of: id) }
            guard !list[position].isLearner else { return .notVoter }
            list[position].isLearner = true
        case .remove(let id):
            // The member stays in the list until it leaves the configuration.
            guard position(id) != nil else { return absence(of: id) }
        case .update(let id, let peerURLs):
            guard let position = position(id) else { return absence(of: id) }
            if isTaken(peerURLs, except: id) { return .peerURLExists }
            list[position].peerURLs = peerURLs
        case .refusal(let error):
            return error
        }
        return nil
    }

    private func absence(of id: MemberID) -> MembershipError {
        removed.contains(id) ? .memberRemoved : .memberNotFound
    }

    private mutating func record(_ member: MemberAttributes, _ history: inout some HistoryLog) {
        members.removeAll { $0.id == member.id }
        members.insert(member, at: members.firstIndex { $0.id > member.id } ?? members.endIndex)
        history.setNote(MemberNotes.key(member.id), MemberNotes.value(member))
    }
}

/// Stores members in the state's notes. The keys hold big-endian ids, so that a scan returns them in order.
enum MemberNotes {
    private static let prefix = Array("member/".utf8)
    private static let removedPrefix = Array("removed/".utf8)
    /// A format byte.
    static let removedValue: [UInt8] = [1]

    static func key(_ member: MemberID) -> [UInt8] { key(prefix, member) }
    static func removedKey(_ member: MemberID) -> [UInt8] { key(removedPrefix, member) }

    static func key(_ prefix: [UInt8], _ member: MemberID) -> [UInt8] {
        withUnsafeBytes(of: member.rawValue.bigEndian) { prefix + $0 }
    }

    /// Returns the member id in a note's key; nil if the rest of the key is not an id.
    static func member(in key: [UInt8], after prefix: [UInt8]) -> MemberID? {
        guard key.count == prefix.count + 8 else { return nil }
        return MemberID(key[prefix.count...].reduce(0) { $0 << 8 | UInt64($1) })
    }

    static func value(_ member: MemberAttributes) -> [UInt8] {
        var out: [UInt8] = []
        member.encodePublished(into: &out)
        return out
    }

    static func members(in history: some HistoryLog) throws -> [MemberAttributes] {
        var members: [MemberAttributes] = []
        try history.scanNotes(prefix: prefix) { _, value in
            try value.withUnsafeBytes { bytes in
                var reader = ByteReader(bytes)
                members.append(try MemberAttributes(decodingPublished: &reader))
            }
            return true
        }
        return members
    }

    static func removed(in history: some HistoryLog) throws -> [MemberID] {
        var removed: [MemberID] = []
        try history.scanNotes(prefix: removedPrefix) { key, value in
            guard let id = member(in: key, after: removedPrefix), value == removedValue else {
                throw StateNoteError.unreadable(note: "a removed member")
            }
            removed.append(id)
            return true
        }
        return removed
    }
}

/// A note beside the state's history that this version cannot read; it stops the member.
public enum StateNoteError: Error, Equatable, CustomStringConvertible {
    case unreadable(note: String)

    public var description: String {
        switch self {
        case .unreadable(let note):
            "the state's note of \(note) is damaged or of a format that this version does not know; run the version that "
                + "wrote it, or remove this member and add it again (see members.md)"
        }
    }
}

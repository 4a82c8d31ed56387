import StateMachine

/// The version of the messages between members and of the entries in their log.
///
/// Every member publishes the newest version that it speaks. The leader proposes the lowest of these as the cluster's
/// version, which only rises. Nothing of a newer version is written before all members understand it, so a cluster can
/// be upgraded one member at a time. After that, older members are refused.
public struct ProtocolVersion: Hashable, Comparable, Sendable, CustomStringConvertible {
    public var rawValue: UInt16
    public init(_ rawValue: UInt16) { self.rawValue = rawValue }
    public static func < (a: ProtocolVersion, b: ProtocolVersion) -> Bool { a.rawValue < b.rawValue }
    public var description: String { String(rawValue) }

    public static let first = ProtocolVersion(1)
    /// Proposals carry a ``SessionStamp``, so that one that was made twice is applied once.
    public static let sessions = ProtocolVersion(2)
    /// The log holds auth commands, and proposals name their callers.
    public static let logins = ProtocolVersion(3)
    /// The newest version that this program speaks.
    public static let current = logins
}

/// The cluster has agreed on a version that this program does not speak.
public struct ProtocolVersionError: Error, Equatable, CustomStringConvertible {
    public var cluster: ProtocolVersion
    public var spoken: ProtocolVersion

    public var description: String {
        "the cluster speaks version \(cluster) of the protocol between members, and this program none above \(spoken); run a "
            + "program as new as the other members'"
    }
}

extension ProtocolVersion {
    private static let note = Array("protocol-version".utf8)

    /// Reads the cluster's version from the state. It is stored as a format byte and a little-endian number.
    static func ofCluster(in history: some HistoryLog, speaking spoken: ProtocolVersion) throws -> ProtocolVersion {
        guard let value = try history.readNote(note) else { return first }
        guard value.count == 3, value[0] == 1 else { throw StateNoteError.unreadable(note: "the cluster's version") }
        return try ProtocolVersion(UInt16(value[1]) | UInt16(value[2]) << 8).checked(bySpeakerOf: spoken)
    }

    func recordAsClusters(in history: inout some HistoryLog) {
        history.setNote(Self.note, [1, UInt8(truncatingIfNeeded: rawValue), UInt8(rawValue >> 8)])
    }

    func checked(bySpeakerOf spoken: ProtocolVersion) throws -> ProtocolVersion {
        if self > spoken { throw ProtocolVersionError(cluster: self, spoken: spoken) }
        return self
    }
}

extension ApplyMachine {
    /// The version that the leader should propose for the cluster; nil if it cannot rise or this member does not lead.
    /// The driver checks it periodically.
    public var versionToRaise: ProtocolVersion? {
        guard store.leases.isPrimary, let lowest = members.lazy.map(\.protocolVersion).min(), lowest > clusterVersion
        else {
            return nil
        }
        return min(lowest, spoken)
    }

    /// Whether this member must publish its version, perhaps again. A program of the first version drops the others'
    /// versions, and the upgraded member needs them if it comes to lead.
    public var publicationIsDue: Bool {
        guard spoken > clusterVersion, let own = list[id] else { return false }
        return isForgotten || own.protocolVersion != spoken
    }
}

extension Proposal {
    /// Throws as a program of the first version would for a proposal that it cannot read.
    func checkFirstVersion() throws {
        if stamp != nil { throw ProposalError.unknownFormat(Self.stampedFormat) }
        if case .protocolVersion = command { throw ProposalError.unknownCommand(4) }
    }
}

import ByteCoding

/// Identifies a request among all that one member has proposed, across its restarts.
public struct RequestID: Hashable, Sendable {
    public var rawValue: UInt64
    @inlinable public init(_ rawValue: UInt64) { self.rawValue = rawValue }
}

/// A member's identity and addresses. The member publishes them through the log when it starts.
public struct MemberAttributes: Sendable, Equatable {
    public var id: MemberID
    public var name: String
    public var peerURLs: [String]
    public var clientURLs: [String]
    public var isLearner: Bool
    /// The newest version that the member speaks. It is the first version until the member publishes another.
    public var protocolVersion: ProtocolVersion
    public init(
        id: MemberID, name: String, peerURLs: [String], clientURLs: [String], isLearner: Bool = false,
        protocolVersion: ProtocolVersion = .first
    ) {
        self.id = id
        self.name = name
        self.peerURLs = peerURLs
        self.clientURLs = clientURLs
        self.isLearner = isLearner
        self.protocolVersion = protocolVersion
    }
}

/// The command in a log entry. Rare, large cases are indirect, so that a put is cheap to move.
public enum ReplicatedCommand: Sendable {
    case store(StoreCommand)
    /// Name, client URLs and protocol version of a member that is in the configuration already.
    indirect case publish(MemberAttributes)
    /// This case appears only as the context of a configuration change, never in a normal entry.
    case members([MemberListChange])
    /// The cluster speaks this version from here on, if it does not speak a newer one already.
    case protocolVersion(ProtocolVersion)
    /// Propose it only while ``ApplyMachine/loginsObstacle`` is nil.
    indirect case auth(AuthCommand)
}

/// The payload of a normal log entry: a command, its origin and the caller who asked for it.
///
/// Layout, little-endian: format byte (1), origin member (8), request id (8),
/// the caller (10 and its name), the command's kind (1), the command. Format 2 is the same with a
/// ``SessionStamp`` behind it; it is written once the cluster speaks ``ProtocolVersion/sessions``.
public struct Proposal: Sendable {
    /// The member whose client waits for the answer.
    public var origin: MemberID
    public var requestID: RequestID
    /// Every member judges the caller when it applies the entry, because rights may have changed since the proposal.
    /// A client is anonymous while logins are off.
    public var caller: Caller
    public var command: ReplicatedCommand
    /// The stamp is nil for a proposal that is never repeated.
    public var stamp: SessionStamp?

    public init(origin: MemberID, requestID: RequestID, caller: Caller = .anonymous, command: ReplicatedCommand) {
        self.origin = origin
        self.requestID = requestID
        self.caller = caller
        self.command = command
    }

    static let format: UInt8 = 1
    static let stampedFormat: UInt8 = 2
    private enum CommandKind: UInt8 {
        case store = 1
        case publish = 2
        case members = 3
        case protocolVersion = 4
        case auth = 5
    }

    /// Returns the entry's payload.
    /// - Parameter bytes: an estimate of the command's size.
    public func encoded(commandBytes bytes: Int = 0) -> [UInt8] {
        var out: [UInt8] = []
        // Leave space for the stamp, which is appended later.
        out.reserveCapacity(bytes + 64 + SessionStamp.byteCount)
        encode(into: &out)
        return out
    }

    public func encode(into out: inout [UInt8]) {
        out.appendPacked { head in
            head.littleEndian(stamp == nil ? Proposal.format : Proposal.stampedFormat)
            head.littleEndian(origin.rawValue)
            head.littleEndian(requestID.rawValue)
        }
        caller.encode(into: &out)
        switch command {
        case .store(let command):
            out.append(CommandKind.store.rawValue)
            command.encode(into: &out)
        case .publish(let member):
            out.append(CommandKind.publish.rawValue)
            member.encodePublished(into: &out)
        case .members(let changes):
            out.append(CommandKind.members.rawValue)
            out.appendLittleEndian(UInt16(changes.count))
            for change in changes { change.encode(into: &out) }
        case .protocolVersion(let version):
            out.append(CommandKind.protocolVersion.rawValue)
            out.appendLittleEndian(version.rawValue)
        case .auth(let command):
            out.append(CommandKind.auth.rawValue)
            command.encode(into: &out)
        }
        stamp?.append(to: &out)
    }

    /// Reads a payload that came from the log or from another member.
    /// - Throws: ``ProposalError`` when the bytes are not a proposal of a known format.
    public init(decoding bytes: [UInt8]) throws {
        self = try bytes.withUnsafeBytes { try Proposal(decoding: $0) }
    }

    private init(decoding bytes: UnsafeRawBufferPointer) throws {
        guard let format = bytes.first else { throw ProposalError.truncated }
        var end = bytes.count
        if format == Proposal.stampedFormat {
            stamp = try SessionStamp(endOf: bytes)
            end -= SessionStamp.byteCount
        } else if format != Proposal.format {
            throw ProposalError.unknownFormat(format)
        }
        var reader = ByteReader(UnsafeRawBufferPointer(rebasing: bytes[1..<end]))
        origin = MemberID(try reader.integer(UInt64.self))
        requestID = RequestID(try reader.integer(UInt64.self))
        caller = try Caller(decoding: &reader)
        let kind = try reader.integer(UInt8.self)
        switch CommandKind(rawValue: kind) {
        case .store: command = .store(try StoreCommand(decoding: reader.rest()))
        case .publish: command = .publish(try MemberAttributes(decodingPublished: &reader))
        case .members:
            let count = try reader.integer(UInt16.self)
            command = .members(try (0..<count).map { _ in try MemberListChange(decoding: &reader) })
        case .protocolVersion: command = .protocolVersion(ProtocolVersion(try reader.integer(UInt16.self)))
        case .auth: command = .auth(try AuthCommand(decoding: reader.rest()))
        case nil: throw ProposalError.unknownCommand(kind)
        }
    }
}

/// An error in a payload. It stops the member, because skipping the entry would make its state differ from the others'.
public enum ProposalError: Error, Equatable, CustomStringConvertible {
    case truncated
    case invalidText
    case unknownFormat(UInt8)
    case unknownCommand(UInt8)
    /// A change of the members appears outside a configuration change, or disagrees with the one that carries it.
    case misplacedMembershipChange
    case invalidStamp
    case unknownCaller

    public var description: String {
        switch self {
        case .truncated: "a log entry ends before its command does"
        case .invalidText: "a log entry holds text that is not UTF-8"
        case .unknownFormat(let format):
            "a log entry has format \(format), which this version does not know; run the version that wrote it"
        case .unknownCommand(let kind):
            "a log entry holds a command of kind \(kind), which this version does not know; run the version that wrote it"
        case .misplacedMembershipChange: "a log entry changes the members otherwise than it changes the configuration"
        case .invalidStamp: "a log entry counts itself among a member's proposals in a way that cannot be"
        case .unknownCaller:
            "a log entry has a kind of caller that this version does not know; run the version that wrote it"
        }
    }
}

extension MemberAttributes {
    /// Encodes the attributes and then the protocol version (2 bytes), which members of the first version ignore.
    func encodePublished(into out: inout [UInt8]) {
        encode(into: &out)
        out.appendLittleEndian(protocolVersion.rawValue)
    }

    /// Decodes published attributes. Members of the first version wrote no protocol version.
    init(decodingPublished reader: inout ByteReader) throws {
        try self.init(decoding: &reader)
        if !reader.isAtEnd { protocolVersion = ProtocolVersion(try reader.integer(UInt16.self)) }
    }

    /// Format byte (1), id, learner flag, name, then both lists of URLs, each text with its length (2).
    public func encode(into out: inout [UInt8]) {
        out.append(1)
        out.appendLittleEndian(id.rawValue)
        out.append(isLearner ? 1 : 0)
        out.appendText(name)
        out.appendTexts(peerURLs)
        out.appendTexts(clientURLs)
    }

    init(decoding reader: inout ByteReader) throws {
        let format = try reader.integer(UInt8.self)
        guard format == 1 else { throw ProposalError.unknownFormat(format) }
        id = MemberID(try reader.integer(UInt64.self))
        isLearner = try reader.integer(UInt8.self) != 0
        name = try reader.string(Int(reader.integer(UInt16.self)))
        peerURLs = try reader.texts()
        clientURLs = try reader.texts()
        protocolVersion = .first
    }
}

/// Reads the fields of a proposal, and throws where the bytes end too soon.
extension ByteReader {
    mutating func integer<I: FixedWidthInteger>(_ type: I.Type) throws -> I {
        guard let value = littleEndian(type) else { throw ProposalError.truncated }
        return value
    }

    mutating func string(_ count: Int) throws -> String {
        guard let field = slice(count) else { throw ProposalError.truncated }
        guard let text = String(validating: field, as: UTF8.self) else {
            throw ProposalError.invalidText
        }
        return text
    }

    mutating func texts() throws -> [String] {
        let count = try integer(UInt16.self)
        return try (0..<count).map { _ in try string(Int(integer(UInt16.self))) }
    }
}

extension [UInt8] {
    mutating func appendText(_ text: String) {
        precondition(text.utf8.count <= Int(UInt16.max), "names and URLs are bounded when they are configured")
        appendLittleEndian(UInt16(text.utf8.count))
        append(contentsOf: text.utf8)
    }

    mutating func appendTexts(_ texts: [String]) {
        appendLittleEndian(UInt16(texts.count))
        for text in texts { appendText(text) }
    }
}

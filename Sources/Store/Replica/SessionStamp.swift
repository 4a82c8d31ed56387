import ByteCoding

/// Numbers a proposal within one run of its origin. A stamped proposal can be repeated when a leader may have lost it,
/// and is still applied only once. (Raft dissertation, 6.3.)
///
/// The stamp is added when the proposal is handed to Raft, so it follows the encoded proposal.
public struct SessionStamp: Sendable, Equatable {
    /// The number of the origin's run. A later run has a higher number.
    public var session: UInt64
    /// Counts the run's proposals, from 1.
    public var sequence: UInt64
    /// The origin has given up all proposals below this number, except those that precede this proposal in the log.
    public var lowestAwaited: UInt64

    public init(session: UInt64, sequence: UInt64, lowestAwaited: UInt64) {
        self.session = session
        self.sequence = sequence
        self.lowestAwaited = lowestAwaited
    }

    static let byteCount = 24

    /// Adds the stamp to an encoded proposal that has none.
    func seal(_ proposal: inout [UInt8]) {
        proposal[0] = Proposal.stampedFormat
        append(to: &proposal)
    }

    func append(to proposal: inout [UInt8]) {
        proposal.appendPacked { stamp in
            stamp.littleEndian(session)
            stamp.littleEndian(sequence)
            stamp.littleEndian(lowestAwaited)
        }
    }

    /// Takes the stamp off again.
    static func unseal(_ proposal: inout [UInt8]) {
        proposal[0] = Proposal.format
        proposal.removeLast(byteCount)
    }

    /// Reads the stamp from the last bytes of a proposal.
    init(endOf bytes: UnsafeRawBufferPointer) throws {
        guard bytes.count > Self.byteCount else { throw ProposalError.truncated }
        self.init(UnsafeRawBufferPointer(rebasing: bytes.suffix(Self.byteCount)))
        // Refuse huge numbers, because later additions would overflow.
        let isPossible = 0 < lowestAwaited && lowestAwaited <= sequence && max(session, sequence) < 1 << 63
        guard isPossible else { throw ProposalError.invalidStamp }
    }

    fileprivate init(_ bytes: UnsafeRawBufferPointer) {
        session = bytes.littleEndian(at: 0)
        sequence = bytes.littleEndian(at: 8)
        lowestAwaited = bytes.littleEndian(at: 16)
    }
}

extension Entry {
    /// Whether its proposal has a stamp, and so may come twice.
    public var mayBeRepeated: Bool { ProposalHead(self) != nil }
}

/// The origin, request id and stamp of an entry's proposal, read without decoding the command.
struct ProposalHead {
    var origin: MemberID
    var requestID: RequestID
    var stamp: SessionStamp

    /// Returns nil if the entry holds no stamped proposal.
    init?(_ entry: Entry) {
        switch entry.kind {
        case .normal:
            self.init(entry.payload)
        case .confChange, .confChangeV2:
            guard let change = try? ConfChangeV2(entry) else { return nil }
            self.init(change.context)
        }
    }

    private init?(_ proposal: [UInt8]) {
        guard proposal.count >= 17 + SessionStamp.byteCount, proposal[0] == Proposal.stampedFormat else { return nil }
        self = proposal.withUnsafeBytes { bytes in
            ProposalHead(
                origin: MemberID(bytes.littleEndian(at: 1)), requestID: RequestID(bytes.littleEndian(at: 9)),
                stamp: SessionStamp(
                    UnsafeRawBufferPointer(rebasing: bytes[(bytes.count - SessionStamp.byteCount)...])))
        }
    }

    private init(origin: MemberID, requestID: RequestID, stamp: SessionStamp) {
        self.origin = origin
        self.requestID = requestID
        self.stamp = stamp
    }
}

extension UnsafeRawBufferPointer {
    fileprivate func littleEndian(at offset: Int) -> UInt64 {
        UInt64(littleEndian: loadUnaligned(fromByteOffset: offset, as: UInt64.self))
    }
}

import ByteCoding
import Replica

/// The leader's request for a hash.
struct HashQuestion: Sendable, Equatable {
    /// The number by which the leader knows the comparison.
    var round: UInt64
    /// The leader's applied index. A member answers when it has applied as much, so lagging is never a difference.
    var index: LogIndex
    /// The leader's revision at that index.
    var revision: Int64
}

/// The messages of a comparison. Both travel as requests of the peer protocol, and the first byte tells them from a
/// ``LeaderQuestion``.
///
/// Layout, little-endian: format byte (2), kind (1), round (8). A question goes on with index (8) and revision (8), an
/// answer with the compacted revision (8) and the checksum (4). A release that hashes differently needs another kind.
enum HashMessage: Sendable, Equatable {
    case question(HashQuestion)
    case answer(round: UInt64, StateHash)

    private static let format: UInt8 = 2
    private enum Kind: UInt8 {
        case question = 1
        case answer = 2
    }

    func encoded() -> [UInt8] {
        var out = [Self.format]
        switch self {
        case .question(let question):
            out.append(Kind.question.rawValue)
            out.appendLittleEndian(question.round)
            out.appendLittleEndian(question.index.rawValue)
            out.appendLittleEndian(question.revision)
        case .answer(let round, let hash):
            out.append(Kind.answer.rawValue)
            out.appendLittleEndian(round)
            out.appendLittleEndian(hash.compactedRevision)
            out.appendLittleEndian(hash.checksum)
        }
        return out
    }

    /// Returns nil if the bytes are no such message.
    init?(decoding bytes: [UInt8]) {
        guard let decoded = bytes.withUnsafeBytes({ Self(reading: $0) }) else { return nil }
        self = decoded
    }

    private init?(reading bytes: UnsafeRawBufferPointer) {
        var reader = ByteReader(bytes)
        guard reader.byte() == Self.format, let kind = reader.byte().flatMap(Kind.init),
            let round = reader.littleEndian(UInt64.self)
        else { return nil }
        switch kind {
        case .question:
            guard let index = reader.littleEndian(UInt64.self), let revision = reader.littleEndian(Int64.self) else {
                return nil
            }
            self = .question(HashQuestion(round: round, index: LogIndex(index), revision: revision))
        case .answer:
            guard let compacted = reader.littleEndian(Int64.self), let checksum = reader.littleEndian(UInt32.self)
            else { return nil }
            self = .answer(round: round, StateHash(compactedRevision: compacted, checksum: checksum))
        }
        guard reader.isAtEnd else { return nil }
    }
}

import ByteCoding
import GRPC
import Replica

/// A question to the leader, which alone knows the leases' remaining time. It travels over the peer connection. Layout,
/// little-endian: format byte (1), kind (1), lease id (8), and the caller unless it is anonymous. Older members ignore
/// the caller.
struct LeaderQuestion: Sendable, Equatable {
    enum Kind: UInt8, Sendable {
        case keepAlive = 1
        case timeToLive = 2
        case timeToLiveWithKeys = 3
    }
    var kind: Kind
    var lease: Int64
    var caller = Caller.anonymous

    init?(_ operation: ReadOperation, by caller: Caller = .anonymous) {
        self.caller = caller
        switch operation {
        case .leaseKeepAlive(let lease): (kind, self.lease) = (.keepAlive, lease)
        case .leaseTimeToLive(let lease, let withKeys):
            (kind, self.lease) = (withKeys ? .timeToLiveWithKeys : .timeToLive, lease)
        default: return nil
        }
    }

    var operation: ReadOperation {
        switch kind {
        case .keepAlive: .leaseKeepAlive(lease)
        case .timeToLive: .leaseTimeToLive(lease, withKeys: false)
        case .timeToLiveWithKeys: .leaseTimeToLive(lease, withKeys: true)
        }
    }

    func encoded() -> [UInt8] {
        var out: [UInt8] = [1, kind.rawValue]
        out.appendLittleEndian(lease)
        if caller != .anonymous { caller.encode(into: &out) }
        return out
    }

    /// nil when the bytes are not a question of this version.
    init?(decoding bytes: [UInt8]) {
        guard let decoded = bytes.withUnsafeBytes({ Self(reading: $0) }) else { return nil }
        self = decoded
    }

    private init?(reading bytes: UnsafeRawBufferPointer) {
        var reader = ByteReader(bytes)
        guard reader.byte() == 1, let kind = reader.byte().flatMap(Kind.init),
            let lease = reader.littleEndian(Int64.self)
        else {
            return nil
        }
        self.kind = kind
        self.lease = lease
        if reader.isAtEnd { return }
        guard let named = try? Caller(decoding: &reader) else { return nil }
        caller = named
    }
}

/// The leader's answer.
/// Layout, little-endian: format byte (1), kind (1); then what the kind has.
enum LeaderAnswer: Sendable {
    case notLeader
    case answer(LoopAnswer.Body, revision: Int64)

    /// The refusals that a leader may send, by their codes. It sends none while an older member may ask.
    private static let refusals: [AuthError] = [.permissionDenied, .userEmpty, .oldRevision, .invalidToken]

    func encoded() -> [UInt8] {
        var out: [UInt8] = [1]
        switch self {
        case .answer(.keepAlive(let ttl), let revision):
            out.append(2)
            out.appendLittleEndian(revision)
            out.appendLittleEndian(ttl ?? -1)
        case .answer(.timeToLive(let lease), let revision):
            out.append(3)
            out.appendLittleEndian(revision)
            out.append(lease == nil ? 0 : 1)
            if let lease {
                out.appendLittleEndian(lease.id)
                out.appendLittleEndian(lease.ttl)
                out.appendLittleEndian(lease.grantedTTL)
                out.appendLittleEndian(Int64(lease.keys.count))
                for key in lease.keys {
                    out.appendLittleEndian(Int64(key.count))
                    out.append(contentsOf: key)
                }
            }
        case .answer(.refused(let error), _):
            out += [4, UInt8(Self.refusals.firstIndex(of: error) ?? 0)]
        case .notLeader, .answer:
            out.append(1)
        }
        return out
    }

    /// nil when the bytes are not an answer of this version.
    init?(decoding bytes: [UInt8]) {
        guard let decoded = bytes.withUnsafeBytes({ Self(reading: $0) }) else { return nil }
        self = decoded
    }

    private init?(reading bytes: UnsafeRawBufferPointer) {
        var reader = ByteReader(bytes)
        guard reader.byte() == 1, let kind = reader.byte() else { return nil }
        switch kind {
        case 1: self = .notLeader
        case 2:
            guard let revision = reader.littleEndian(Int64.self), let ttl = reader.littleEndian(Int64.self),
                ttl <= LeaseTable.maximumTTL
            else {
                return nil
            }
            self = .answer(.keepAlive(ttl < 0 ? nil : ttl), revision: revision)
        case 3:
            guard let revision = reader.littleEndian(Int64.self), let exists = reader.byte() else { return nil }
            guard exists == 1 else {
                self = .answer(.timeToLive(nil), revision: revision)
                return
            }
            guard let id = reader.littleEndian(Int64.self), let ttl = reader.littleEndian(Int64.self),
                let granted = reader.littleEndian(Int64.self),
                let count = reader.littleEndian(Int64.self)
            else { return nil }
            var keys: [[UInt8]] = []
            for _ in 0..<max(0, count) {
                guard let length = reader.littleEndian(Int64.self), let key = reader.slice(Int(length)) else {
                    return nil
                }
                keys.append(Array(key))
            }
            self = .answer(
                .timeToLive(LeaseTimeToLive(id: id, ttl: ttl, grantedTTL: granted, keys: keys)), revision: revision)
        case 4:
            guard let code = reader.byte(), code < Self.refusals.count else { return nil }
            self = .answer(.refused(Self.refusals[Int(code)]), revision: 0)
        default: return nil
        }
    }
}

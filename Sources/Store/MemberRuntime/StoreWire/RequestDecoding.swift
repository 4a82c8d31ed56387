import EtcdAPI
import GRPC
import NIOCore
import Replica

/// Decodes a request that is not on the hottest paths.
package func decode<Request: SwiftProtobuf.Message>(_ type: Request.Type, _ bytes: ByteBuffer) throws(GRPCStatus)
    -> Request
{
    var options = BinaryDecodingOptions()
    // Only transactions nest, by two messages a level, so no valid request is deeper than this.
    options.messageDepthLimit = 2 * StoreCommand.maximumDepth + 10
    do {
        return try Request(serializedBytes: Array(bytes.readableBytesView), options: options)
    } catch BinaryDecodingError.messageDepthLimit {
        throw GRPCStatus(.tooManyOperations)
    } catch {
        throw .malformed
    }
}

extension PutCommand {
    /// Decodes an `etcdserverpb.PutRequest`.
    package init(message: ByteBuffer) throws(GRPCStatus) {
        self = try message.withProtoReader { reader throws(GRPCStatus) in try Self(decoding: &reader) }
    }

    package init(decoding reader: inout ProtoReader) throws(GRPCStatus) {
        self.init(key: [], value: [])
        while let (field, value) = try reader.next() {
            switch (field, value) {
            case (1, .bytes(let bytes)): key = Array(bytes)
            case (2, .bytes(let bytes)): self.value = Array(bytes)
            case (3, .varint(let number)): lease = Int64(bitPattern: number)
            case (4, .varint(let flag)): previousKV = flag != 0
            case (5, .varint(let flag)): ignoreValue = flag != 0
            case (6, .varint(let flag)): ignoreLease = flag != 0
            default: break
            }
        }
    }
}

extension RangeQuery {
    /// Decodes an `etcdserverpb.RangeRequest`.
    package init(message: ByteBuffer) throws(GRPCStatus) {
        self = try message.withProtoReader { reader throws(GRPCStatus) in try Self(decoding: &reader) }
    }

    package init(decoding reader: inout ProtoReader) throws(GRPCStatus) {
        self.init(key: [])
        var wireOrder: Int32 = 0
        while let (field, value) = try reader.next() {
            switch (field, value) {
            case (1, .bytes(let bytes)): key = Array(bytes)
            case (2, .bytes(let bytes)): rangeEnd = Array(bytes)
            case (3, .varint(let number)): limit = Int64(bitPattern: number)
            case (4, .varint(let number)): revision = Int64(bitPattern: number)
            case (5, .varint(let number)): wireOrder = Int32(truncatingIfNeeded: number)
            case (6, .varint(let number)): sortTarget = SortTarget(wire: Int32(truncatingIfNeeded: number))
            case (7, .varint(let flag)): serializable = flag != 0
            case (8, .varint(let flag)): keysOnly = flag != 0
            case (9, .varint(let flag)): countOnly = flag != 0
            case (10, .varint(let number)): minModRevision = Int64(bitPattern: number)
            case (11, .varint(let number)): maxModRevision = Int64(bitPattern: number)
            case (12, .varint(let number)): minCreateRevision = Int64(bitPattern: number)
            case (13, .varint(let number)): maxCreateRevision = Int64(bitPattern: number)
            default: break
            }
        }
        sort(wireOrder: wireOrder)
    }

    /// `wireOrder` is an enum's number, of which protobuf keeps the lowest 32 bits.
    ///
    /// As in etcd 3.5, an unknown order sorts by key, whatever the target. Only 3.6 answers `invalid sort option`.
    package mutating func sort(wireOrder: Int32) {
        if let order = UInt8(exactly: wireOrder).flatMap(SortOrder.init) {
            sortOrder = order
        } else {
            sortTarget = .key
        }
    }
}

extension RangeQuery.SortTarget {
    /// Here etcd 3.5 would crash; a target that no version knows is taken as the default.
    package init(wire: Int32) { self = UInt8(exactly: wire).flatMap(Self.init) ?? .key }
}

extension DeleteRangeCommand {
    /// Decodes an `etcdserverpb.DeleteRangeRequest`.
    package init(message: ByteBuffer) throws(GRPCStatus) {
        self = try message.withProtoReader { reader throws(GRPCStatus) in try Self(decoding: &reader) }
    }

    init(decoding reader: inout ProtoReader) throws(GRPCStatus) {
        self.init(key: [])
        while let (field, value) = try reader.next() {
            switch (field, value) {
            case (1, .bytes(let bytes)): key = Array(bytes)
            case (2, .bytes(let bytes)): rangeEnd = Array(bytes)
            case (3, .varint(let flag)): previousKV = flag != 0
            default: break
            }
        }
    }
}

/// Decodes an `etcdserverpb.LeaseKeepAliveRequest`, and returns its lease.
package func decodeRenewal(_ message: ByteBuffer) throws(GRPCStatus) -> Int64 {
    try message.withProtoReader { reader throws(GRPCStatus) in
        var lease: Int64 = 0
        while let (field, value) = try reader.next() {
            if field == 1, case .varint(let number) = value { lease = Int64(bitPattern: number) }
        }
        return lease
    }
}

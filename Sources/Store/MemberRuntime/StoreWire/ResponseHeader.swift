import ByteCoding
import EtcdAPI
import NIOCore

/// `etcdserverpb.ResponseHeader`.
package struct ResponseHeader: Sendable {
    package var clusterID: UInt64
    package var memberID: UInt64
    package var revision: Int64
    package var term: UInt64

    package init(clusterID: UInt64, memberID: UInt64, revision: Int64, term: UInt64) {
        self.clusterID = clusterID
        self.memberID = memberID
        self.revision = revision
        self.term = term
    }

    private var encodedCount: Int {
        FieldSize.integer(clusterID) + FieldSize.integer(memberID) + FieldSize.integer(revision)
            + FieldSize.integer(term)
    }

    /// Writes the header as field 1 of an answer.
    package func write(into buffer: inout ByteBuffer) {
        buffer.writeFields(atMost: 5 * FieldWriter.largestVarintField) { fields in
            fields.beginNested(1, bytes: encodedCount)
            fields.varint(1, clusterID)
            fields.varint(2, memberID)
            fields.varint(3, UInt64(bitPattern: revision))
            fields.varint(4, term)
        }
    }
}

extension ResponseHeader {
    /// The header as a message, for answers that swift-protobuf encodes.
    package var message: Etcdserverpb_ResponseHeader {
        var header = Etcdserverpb_ResponseHeader()
        header.clusterID = clusterID
        header.memberID = memberID
        header.revision = revision
        header.raftTerm = term
        return header
    }
}

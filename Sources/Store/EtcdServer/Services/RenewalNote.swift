import ByteCoding
import EtcdAPI
import NIOCore

/// The fields that a member adds to its answer to a background renewal, so that a proxy need not poll for them.
///
/// etcd's message does not have these fields, and clients that do not know them skip them.
package enum RenewalNote {
    /// Marks the calls of a node's own upkeep (`EtcdClientOptions.isInBackground`).
    package static let header: StaticString = "gulp-background"
    /// Holds ``digest(of:)`` the members. It is left out while the member lags, because its list may then be old.
    package static let membersField: UInt64 = 1000
    /// Holds the member's number of watch streams, at least 1. A proxy takes it for the number of clients that would
    /// reconnect at once if this member failed.
    package static let crowdField: UInt64 = 1001

    /// Returns a checksum of a member list. It is never 0.
    package static func digest(of members: [Etcdserverpb_Member]) -> Int64 {
        let list = Etcdserverpb_MemberListResponse.with { $0.members = members.sorted { $0.id < $1.id } }
        let bytes: [UInt8] = (try? list.serializedBytes()) ?? []
        return 1 << 32 | Int64(CRC32C.checksum(bytes))
    }

    /// Appends the fields to an encoded answer.
    static func write(membersDigest: Int64?, crowd: Int, into answer: inout ByteBuffer) {
        if let membersDigest {
            answer.writeVarint(membersField << 3)
            answer.writeVarint(UInt64(membersDigest))
        }
        answer.writeVarint(crowdField << 3)
        answer.writeVarint(UInt64(max(crowd, 1)))
    }
}

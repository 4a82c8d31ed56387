import ByteCoding
import Storage

/// Tells the receiver which snapshot comes, so that it can look for a part of it. Later versions may add fields.
struct SnapshotOffer: Equatable {
    var id: SnapshotID
    var estimatedBytes: UInt64

    var encoded: [UInt8] {
        var bytes: [UInt8] = []
        bytes.appendLittleEndian(id.rawValue)
        bytes.appendLittleEndian(estimatedBytes)
        return bytes
    }

    /// Returns nil if there is no offer, as from a sender that cannot resume.
    static func decode(_ bytes: [UInt8]) -> SnapshotOffer? {
        bytes.withUnsafeBytes { bytes in
            var reader = ByteReader(bytes)
            guard let id: UInt128 = reader.littleEndian(), let size: UInt64 = reader.littleEndian() else { return nil }
            return SnapshotOffer(id: SnapshotID(id), estimatedBytes: size)
        }
    }
}

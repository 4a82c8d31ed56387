import NIOCore

/// A member's word that it runs at other peer URLs than the cluster has stored. It travels at the end of a query's
/// `Hello`, where older programs pass over it:
///
///     cluster u64   asks to be dialled u8   count u32   former URLs   count u32   new URLs
public struct MoveNotice: Sendable, Equatable {
    public var clusterID: UInt64
    /// The peer URLs that the sender's own data names.
    public var formerURLs: [String]
    public var newURLs: [String]
    /// Whether the receiver shall send its messages to the new URLs. Without it, the receiver only passes them on.
    public var asksToBeDialled = false

    public init(clusterID: UInt64, formerURLs: [String], newURLs: [String]) {
        self.clusterID = clusterID
        self.formerURLs = formerURLs
        self.newURLs = newURLs
    }

    /// Whether the notice fits into a handshake, which has at most 1,024 bytes.
    var fitsHandshake: Bool { (formerURLs + newURLs).reduce(0) { $0 + $1.utf8.count + 4 } <= 960 }

    func encode(into buffer: inout ByteBuffer) {
        buffer.writeMultipleIntegers(clusterID, UInt8(asksToBeDialled ? 1 : 0))
        for urls in [formerURLs, newURLs] {
            buffer.writeInteger(UInt32(urls.count))
            for url in urls { buffer.writeCounted(url) }
        }
    }

    init(from reader: inout WireReader) throws(WireError) {
        clusterID = try reader.integer("cluster id")
        asksToBeDialled = try reader.boolean("asks to be dialled")
        formerURLs = try reader.texts("former URLs")
        newURLs = try reader.texts("new URLs")
    }
}

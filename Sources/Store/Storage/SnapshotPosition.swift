import ByteCoding

/// Names one `StateSnapshot`, at random. The applied index would not do: two states of one index differ in how many
/// compacted records they still hold.
public struct SnapshotID: Sendable, Equatable {
    public var rawValue: UInt128
    public init(_ rawValue: UInt128) { self.rawValue = rawValue }
}

/// A place between two chunks of a snapshot's stream, with all that both sides need to go on from there.
///
///     id 16   sequence 8   chain 4   pairs 8   bytes 8   last key
public struct SnapshotPosition: Sendable, Equatable {
    var id: SnapshotID
    var framing = SnapshotFraming()
    var pairs: UInt64 = 0
    /// The size of all chunks before this place.
    public internal(set) var bytes: UInt64 = 0
    /// Empty before the first record.
    var lastKey: [UInt8] = []

    init(startOf id: SnapshotID) { self.id = id }

    /// The form in which a position is sent and stored.
    public var encoded: [UInt8] {
        var content: [UInt8] = []
        content.appendLittleEndian(id.rawValue)
        content.appendLittleEndian(framing.sequence)
        content.appendLittleEndian(framing.chain)
        content.appendLittleEndian(pairs)
        content.appendLittleEndian(bytes)
        return content + lastKey
    }

    /// Returns nil for bytes that are no position. Counts are limited so that counting on cannot overflow.
    public init?(decoding content: UnsafeRawBufferPointer) {
        var reader = ByteReader(content)
        guard let id: UInt128 = reader.littleEndian(), let sequence: UInt64 = reader.littleEndian(),
            let chain: UInt32 = reader.littleEndian(), let pairs: UInt64 = reader.littleEndian(),
            let bytes: UInt64 = reader.littleEndian(), max(sequence, pairs, bytes) < 1 << 60
        else { return nil }
        self.id = SnapshotID(id)
        framing = SnapshotFraming(sequence: sequence, chain: chain)
        self.pairs = pairs
        self.bytes = bytes
        lastKey = [UInt8](reader.rest())
    }
}

/// The file `position` in the directory of a snapshot that has arrived in part. All before the position is durable.
struct PositionNote {
    var mark: AppliedMark
    var position: SnapshotPosition

    static func path(in directory: String) -> String { directory + "/position" }

    func write(in directory: String) throws {
        let place = position.encoded
        var content: [UInt8] = []
        content.appendLittleEndian(UInt32(place.count))
        content += place + mark.encoded(configuration: mark.configuration.encoded)
        try Files.replace(Self.path(in: directory), with: SealedNote.seal(content))
    }

    /// Returns nil if the note is missing or damaged. That costs only a transfer from the start.
    static func read(in directory: String) -> PositionNote? {
        guard let file = try? Files.read(path(in: directory), upTo: 1 << 20), let content = SealedNote.open(file)
        else { return nil }
        return content.withUnsafeBytes { content in
            var reader = ByteReader(content)
            guard let size: UInt32 = reader.littleEndian(), let place = reader.slice(Int(size)),
                let position = SnapshotPosition(decoding: place), reader.byte() == StateFormat.version,
                let mark = AppliedMark(decoding: reader.rest())
            else { return nil }
            return PositionNote(mark: mark, position: position)
        }
    }
}

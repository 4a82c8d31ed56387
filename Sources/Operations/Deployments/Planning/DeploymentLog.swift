import LaunchModel

/// Cuts a deployment's log into pieces, keeps it within its limit, and says what to write next.
///
/// A piece's key ends with the number of its first line. A small last piece is written again with the next lines, so that
/// a slow build needs few keys.
package struct DeploymentLog: Sendable {
    /// The changes for one transaction.
    package struct Write: Sendable {
        package var pieces: [DeploymentLogPiece]
        /// The pieces that begin at these lines are deleted.
        package var dropped: Range<Int>?
    }

    private struct Part: Sendable {
        var offset: Int
        var count = 0
        var bytes = 0
        /// Empty once the part is stored and takes no more lines.
        var lines: [DeploymentLogPiece.Line] = []
        var isStored = false
    }

    /// A stored piece takes further lines while it is smaller than this.
    private static let smallPieceBytes = 2 << 10
    private static let piecesPerWrite = 8
    /// After this much, a log is written slowly. The store's history keeps every piece until the next compaction.
    private static let promptBytes = 2 * DeploymentLimits.logBytes
    private static let slowBytesPerMillisecond = 8

    /// See ``DeploymentLogPiece/buildOffsets``.
    package var buildOffsets: [String: Int] = [:]
    /// See ``DeploymentLogPiece/lastEvent``.
    package var lastEvent: Int?
    package var lastCopyEvent: Int?
    /// The size of the lines that are kept.
    package private(set) var bytes = 0

    private var parts: [Part] = []
    private var dropped: Range<Int>?
    private var writtenBytes = 0

    /// Goes on after the stored pieces, which are in order.
    package init(stored pieces: [DeploymentLogPiece]) {
        for piece in pieces where (0..<Int(Int32.max)).contains(piece.offset) {
            let size = piece.lines.reduce(0) { $0 + Self.size(of: $1) }
            parts.append(Part(offset: piece.offset, count: piece.lines.count, bytes: size, isStored: true))
            bytes += size
            buildOffsets = piece.buildOffsets ?? buildOffsets
            lastEvent = piece.lastEvent ?? lastEvent
            lastCopyEvent = piece.lastCopyEvent ?? lastCopyEvent
        }
    }

    /// Appends a line. Its secrets must be hidden already, because a long line is cut.
    package mutating func append(_ whole: DeploymentLogPiece.Line) {
        var line = whole
        line.text = whole.text.cut(toBytes: DeploymentLimits.logLineBytes)
        let size = Self.size(of: line)
        let fits = parts.last.map { !$0.lines.isEmpty && $0.bytes + size <= DeploymentLimits.logPieceBytes } ?? false
        if !fits {
            let offset = parts.last.map { $0.offset + $0.count } ?? 0
            parts.append(Part(offset: offset))
        }
        let last = parts.count - 1
        parts[last].lines.append(line)
        parts[last].count += 1
        parts[last].bytes += size
        parts[last].isStored = false
        bytes += size
        if bytes > DeploymentLimits.logBytes { dropMiddle() }
    }

    /// Whether the new lines may be written, this long after the last write.
    package func isDue(afterMilliseconds pause: Int) -> Bool {
        guard writtenBytes > Self.promptBytes else { return true }
        let unwritten = parts.reduce(0) { $0 + ($1.isStored ? 0 : $1.bytes) }
        return pause >= unwritten / Self.slowBytesPerMillisecond
    }

    /// The next changes to store; nil if there are none.
    package var nextWrite: Write? {
        let unwritten = parts.filter { !$0.isStored }.prefix(Self.piecesPerWrite)
        guard !unwritten.isEmpty || dropped != nil else { return nil }
        let pieces = unwritten.map { part -> DeploymentLogPiece in
            var piece = DeploymentLogPiece(offset: part.offset, lines: part.lines)
            // The build offsets and event numbers describe the end of the log, so only the last piece gets them.
            guard part.offset == parts.last?.offset else { return piece }
            piece.buildOffsets = buildOffsets.isEmpty ? nil : buildOffsets
            piece.lastEvent = lastEvent
            piece.lastCopyEvent = lastCopyEvent
            return piece
        }
        return Write(pieces: pieces, dropped: dropped)
    }

    /// Notes that ``nextWrite`` is stored. No line may be appended in between.
    package mutating func markStored(_ write: Write) {
        let offsets = Set(write.pieces.map(\.offset))
        dropped = nil
        for index in parts.indices where offsets.contains(parts[index].offset) {
            parts[index].isStored = true
            writtenBytes += parts[index].bytes
            if parts[index].bytes >= Self.smallPieceBytes { parts[index].lines = [] }
        }
    }

    private mutating func dropMiddle() {
        var index = 0
        var headBytes = 0
        while index < parts.count, headBytes < DeploymentLimits.logHeadBytes {
            headBytes += parts[index].bytes
            index += 1
        }
        while bytes > DeploymentLimits.logBytes, index + 1 < parts.count {
            let gone = parts.remove(at: index)
            bytes -= gone.bytes
            let first = min(dropped?.lowerBound ?? gone.offset, gone.offset)
            dropped = first..<max(gone.offset + 1, parts[index].offset)
        }
    }

    private static func size(of line: DeploymentLogPiece.Line) -> Int { line.json.count + 1 }
}

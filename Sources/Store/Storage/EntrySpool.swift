import ByteCoding
import Glibc
import Raft

/// Keeps the entries that follow a snapshot on the disk, until a follower has installed the snapshot and can take them.
///
/// The file has no name and is never synced: it is of no use to a later process. It holds sealed blocks of entries.
/// Only the unfinished block and the blocks' places are in memory. One thread uses a spool at a time.
package final class EntrySpool {
    private struct Block {
        /// The entry before the block's first.
        var previous: (index: LogIndex, term: Term)
        var place: Range<Int>
    }

    /// A block ends with the entry that brings it to this weight.
    package static let blockWeight = 512 << 10
    static let namePrefix = "outgoing-"

    private let path: String
    private var descriptor: Int32?
    private var blocks: [Block] = []
    private var tail: [Entry] = []
    private var tailWeight = 0
    private var beforeTail: (index: LogIndex, term: Term)

    /// Makes no file until the first block is full.
    /// - Parameter state: the directory of a state. The spool is stored beside it.
    package init(after mark: AppliedMark, beside state: String) {
        path = Files.parent(of: state) + "/" + Self.namePrefix + String(UInt64.random(in: 0 ... .max), radix: 16)
        beforeTail = (mark.index, mark.term)
    }

    deinit { if let descriptor { close(descriptor) } }

    /// About the bytes of memory that the entries take.
    package static func weight(of entries: some Sequence<Entry>) -> Int {
        entries.reduce(0) { $0 + $1.payload.count + 128 }
    }

    package var lastIndex: LogIndex { tail.last?.index ?? beforeTail.index }

    /// Adds the entries that follow `lastIndex`.
    /// - Throws: also when the file is larger than the space left on the disk, because a full disk ends the member.
    package func append(_ entries: [Entry]) throws {
        for entry in entries {
            precondition(entry.index == lastIndex.next, "entry \(entry.index) does not follow \(lastIndex)")
            tail.append(entry)
            tailWeight += Self.weight(of: CollectionOfOne(entry))
            guard tailWeight >= Self.blockWeight else { continue }
            try writeTail()
            (tail, tailWeight, beforeTail) = ([], 0, (entry.index, entry.term))
        }
    }

    /// The term at `index`, and the entries after it up to the end of their block; nil for an index outside the spool.
    package func read(after index: LogIndex) throws -> (term: Term, entries: [Entry])? {
        guard index <= lastIndex else { return nil }
        var (previous, entries) = (beforeTail, tail)
        if index < beforeTail.index {
            guard let block = blocks.last(where: { $0.previous.index <= index }) else { return nil }
            (previous, entries) = (block.previous, try read(block))
        }
        let passed = entries.prefix { $0.index <= index }
        return (passed.last?.term ?? previous.term, Array(entries.dropFirst(passed.count)))
    }

    private func openFile() throws -> Int32 {
        if let descriptor { return descriptor }
        let opened = open(path, O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, 0o600)
        guard opened >= 0 else { throw Files.error("create", path) }
        descriptor = opened
        try Files.remove(path)
        return opened
    }

    private func writeTail() throws {
        var content: [UInt8] = []
        content.reserveCapacity(tailWeight)
        for entry in tail {
            content.appendLittleEndian(entry.term.rawValue)
            content.append(entry.kind.rawValue)
            content.appendLittleEndian(UInt32(entry.payload.count))
            content += entry.payload
        }
        let bytes = SealedNote.seal(content)
        let start = blocks.last?.place.upperBound ?? 0
        if let free = Files.freeBytes(at: Files.parent(of: path)), start + bytes.count > free {
            throw StorageError(
                .system, path,
                "the entries kept for the follower take \(start) bytes, and the disk of \(Files.parent(of: path)) has "
                    + "only \(free) left; free some space there, or raise --catch-up-bytes-per-second")
        }
        try bytes.withUnsafeBytes { try Files.writeAll($0, to: openFile(), at: start, path) }
        blocks.append(Block(previous: beforeTail, place: start..<start + bytes.count))
    }

    private func read(_ block: Block) throws -> [Entry] {
        var bytes = [UInt8](repeating: 0, count: block.place.count)
        guard pread(try openFile(), &bytes, block.place.count, off_t(block.place.lowerBound)) >= 0 else {
            throw Files.error("read", path)
        }
        let damage = StorageError(.corruption, path, "\(path) does not hold what was written; look at the disk")
        guard let content = SealedNote.open(bytes) else { throw damage }
        return try content.withUnsafeBytes { content in
            var reader = ByteReader(content)
            var entries: [Entry] = []
            while reader.remaining > 0 {
                guard let term: UInt64 = reader.littleEndian(), let kind = reader.byte().flatMap(Entry.Kind.init),
                    let size: UInt32 = reader.littleEndian(), let payload = reader.slice(Int(size))
                else { throw damage }
                let index = block.previous.index + UInt64(entries.count + 1)
                entries.append(Entry(term: Term(term), index: index, kind: kind, payload: [UInt8](payload)))
            }
            return entries
        }
    }
}

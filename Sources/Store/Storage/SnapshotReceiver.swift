import ByteCoding
import Raft
import Synchronization

/// Receives a snapshot's chunks into a state of its own beside the live one, checks them, and puts it in the live
/// one's place. A receiver that is let go before `install` leaves nothing behind, unless it was suspended. Callable from
/// any thread; waits for the disk.
public final class SnapshotReceiver: Sendable {
    private let directory: StateDirectory
    private let path: String
    private let progress: Mutex<Progress>

    /// Goes on with the part in `path` if that is of the snapshot `id` and can be opened, and else begins again.
    init(into path: String, of directory: StateDirectory, id: SnapshotID?) throws {
        var progress = Progress(path: path, id: id)
        if !progress.resume() { try Files.remove(path) }
        self.directory = directory
        self.path = path
        self.progress = Mutex(progress)
    }

    deinit { progress.withLock { if $0.phase != .closed { $0.discard() } } }

    /// How far the snapshot has come.
    public var position: SnapshotPosition { progress.withLock { $0.position } }

    /// Whether more chunks are expected.
    var isReceiving: Bool { progress.withLock { $0.phase == .receiving } }

    /// The snapshot's applied mark, once the first chunk has come.
    public var mark: AppliedMark? { progress.withLock { $0.mark } }

    /// Takes the next chunk, whole. True when it was the last and everything checks.
    public func receive(_ chunk: [UInt8]) throws -> Bool {
        try discardingOnError { try $0.receive(chunk) }
    }

    /// Makes the chunks so far survive a crash.
    public func checkpoint() throws { try discardingOnError { try $0.checkpoint() } }

    /// Accepts no more chunks, and leaves those so far to the next receiver of the same snapshot. Does nothing if the
    /// snapshot is complete.
    public func suspend() { try? discardingOnError { try $0.suspend() } }

    /// After an error the files may not match the position, so nobody may resume from them.
    private func discardingOnError<Value: Sendable>(_ body: @Sendable (inout Progress) throws -> Value) throws -> Value
    {
        try progress.withLock { progress in
            do { return try body(&progress) } catch {
                if progress.phase == .receiving { progress.discard() }
                throw error
            }
        }
    }

    /// Makes the received state the live one, by a rename, durably, and answers its files. The former state's files
    /// stay until their last reader has finished. The log is then to be reset unless it holds the mark's (index, term);
    /// a crash before that is made good at the next start.
    public func install() throws -> StateFiles {
        try progress.withLock { progress in
            try progress.seal()
            return try directory.install(path)
        }
    }

    /// Hands over the index of the installed state, as far as it was built.
    public func takeIndex() -> EarlyIndex { progress.withLock { exchange(&$0.index, with: .unused) } }

    private struct Progress {
        enum Phase { case receiving, complete, closed }

        /// A checkpoint after this many bytes bounds what a crash loses. Each checkpoint ends a table file.
        private static let checkpointBytes: UInt64 = 24 << 20

        let path: String
        var mark: AppliedMark?
        /// A resumed receiver has missed the first records, and leaves this unused.
        var index = EarlyIndex.unused
        private(set) var position: SnapshotPosition
        private(set) var phase = Phase.receiving
        private let isResumable: Bool
        private var files: StateFiles?
        /// Holds the records since the last checkpoint; nil while there are none.
        private var table: TableWriter?
        private var durableBytes: UInt64 = 0

        init(path: String, id: SnapshotID?) {
            self.path = path
            isResumable = id != nil
            position = SnapshotPosition(startOf: id ?? SnapshotID(0))
        }

        /// The files may hold records past the position. They are of the same snapshot, and are written once more.
        /// Records become durable in order, so the last key shows that the files have not gone back in time.
        mutating func resume() -> Bool {
            guard isResumable, let note = PositionNote.read(in: path), note.position.id == position.id,
                (try? DatabaseInspection(path)) != nil,
                let files = try? StateFiles(path: path, flushesWhenClosed: false),
                (try? files.database.get(note.position.lastKey)) != nil
            else { return false }
            (self.files, mark, position, durableBytes) = (files, note.mark, note.position, note.position.bytes)
            return true
        }

        mutating func checkpoint() throws {
            guard phase == .receiving, position.bytes > durableBytes, let mark else { return }
            try table.take()?.ingest()
            if isResumable { try PositionNote(mark: mark, position: position).write(in: path) }
            durableBytes = position.bytes
        }

        mutating func suspend() throws {
            guard phase == .receiving else { return }
            guard isResumable else { return discard() }
            try checkpoint()
            (files, index, phase) = (nil, .unused, .closed)
        }

        /// The note goes first, so that half a removal leaves nothing to resume.
        mutating func discard() {
            table = nil
            (files, index, phase) = (nil, .unused, .closed)
            try? Files.remove(PositionNote.path(in: path))
            try? Files.remove(path)
        }

        mutating func receive(_ chunk: [UInt8]) throws -> Bool {
            guard phase == .receiving else {
                throw damaged(phase == .complete ? "more came after its end" : "it was broken off")
            }
            let chainBefore = position.framing.chain
            try chunk.withUnsafeBytes { bytes in
                switch position.framing.open(bytes) {
                case .failure(let flaw): throw damaged(flaw.description)
                case .success((.mark, let content)): try begin(content)
                case .success((.data, let content)): try store(content)
                case .success((.end, let content)): try finish(content, chain: chainBefore)
                }
            }
            position.bytes += UInt64(chunk.count)
            if position.bytes - durableBytes >= Self.checkpointBytes { try checkpoint() }
            return phase == .complete
        }

        private mutating func begin(_ content: UnsafeRawBufferPointer) throws {
            guard mark == nil, content.first == StateFormat.version,
                let mark = AppliedMark(decoding: UnsafeRawBufferPointer(rebasing: content.dropFirst()))
            else { throw damaged("its first chunk is malformed") }
            files = try StateFiles(path: path, flushesWhenClosed: false)
            self.mark = mark
            index = EarlyIndex()
        }

        private mutating func store(_ content: UnsafeRawBufferPointer) throws {
            guard let files else { throw damaged("it does not begin with its mark") }
            var reader = ByteReader(content)
            var lastKey: UnsafeRawBufferPointer?
            while reader.remaining > 0 {
                guard let keySize: UInt32 = reader.littleEndian(), let valueSize: UInt32 = reader.littleEndian(),
                    let key = reader.slice(Int(keySize)), let value = reader.slice(Int(valueSize)),
                    isOurs(key), value.first == StateFormat.version,
                    lastKey?.lexicographicallyPrecedes(key) ?? position.lastKey.lexicographicallyPrecedes(key)
                else { throw damaged("a record of it is malformed") }
                try openTable(of: files).append(key, value)
                if let key = HistoryKey(key) { index.offer(UnsafeRawBufferPointer(rebasing: value[1...]), at: key) }
                lastKey = key
                position.pairs += 1
            }
            if let lastKey { position.lastKey = [UInt8](lastKey) }
        }

        private mutating func openTable(of files: StateFiles) throws -> TableWriter {
            if let table { return table }
            // After a crash this name may still lead to a table of the database, which must not be overwritten.
            try Files.remove(path + "/receiving")
            let table = try TableWriter(for: files.database, at: path + "/receiving")
            self.table = table
            return table
        }

        private func isOurs(_ key: UnsafeRawBufferPointer) -> Bool {
            switch key.first {
            case StateFormat.historyPrefix: HistoryKey(key) != nil
            case StateFormat.notePrefix: true
            default: key.elementsEqual(StateFormat.markKey)
            }
        }

        private mutating func finish(_ content: UnsafeRawBufferPointer, chain: UInt32) throws {
            var reader = ByteReader(content)
            guard let files, let mark, let pairs: UInt64 = reader.littleEndian(),
                let total: UInt32 = reader.littleEndian(),
                reader.remaining == 0, pairs == position.pairs, total == chain
            else { throw damaged("its end does not match what came before") }
            try Files.remove(PositionNote.path(in: path))
            try Files.remove(PositionNote.path(in: path) + ".new")
            // This key sorts after all that a snapshot may hold.
            let last = try openTable(of: files)
            try StateFormat.installedKey.withUnsafeBytes { key in
                try mark.encoded(configuration: mark.configuration.encoded).withUnsafeBytes { try last.append(key, $0) }
            }
            try table.take()?.ingest()
            guard try files.applied() == mark else { throw damaged("its end does not match what came before") }
            phase = .complete
        }

        /// Closes the database and makes all its files durable.
        mutating func seal() throws {
            guard phase == .complete else { throw damaged("its end has not come") }
            files = nil
            for name in try Files.list(path) { try Files.sync(path + "/" + name) }
            try Files.sync(path)
        }

        private func damaged(_ what: String) -> StorageError {
            StorageError(
                .damagedSnapshot, path,
                "the snapshot being received into \(path) was refused: \(what); ask for it again")
        }
    }
}

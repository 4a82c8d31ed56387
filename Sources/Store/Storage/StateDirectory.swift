import Raft
import Synchronization

/// The directory of a member's state: one subdirectory per generation, of which the highest is live.
///
///     state/000001/           the state the member began with
///     state/000002/           one installed from a snapshot
///     state/incoming-1/       one being received, or a part that waits for the rest (`PositionNote`)
///     state/opening-000002/   the live one's files as they were, while it is being opened (`OpeningCopy`)
///     state/damaged/          files as they were before a torn record was cut off
///
/// A generation becomes live by the rename that gives it its number, so there is no moment without a whole one. Being
/// at a path of its own, the former generation can stay open for its readers. Leftovers go when the member starts.
public final class StateDirectory: Sendable {
    public let path: String
    private let live: Mutex<(generation: Int, files: StateFiles)>
    private let receivers = Mutex(Receivers())

    private struct Receivers {
        var count = 0
        weak var newest: SnapshotReceiver?
    }

    /// Opens the live generation, made if there is none, and removes what interrupted installations left.
    convenience init(path: String) throws {
        try Files.makeDirectory(path)
        let state = try Self.live(in: path)
        let copy = Self.copyPath(of: state)
        let opening = try DatabaseOpening(
            state, copyPath: copy, DatabaseOpening.inspect(state, copyPath: copy))
        do {
            try self.init(opened: opening)
        } catch {
            opening.takeBack()
            throw error
        }
        _ = try opening.finish()
        try removeLeftovers()
    }

    /// Opens the live generation without finishing `opening`. The caller can still undo the opening after releasing this
    /// object.
    init(opened opening: DatabaseOpening) throws {
        path = Files.parent(of: opening.path)
        let files = try StateFiles(path: opening.path)
        live = Mutex((Self.generation(of: opening.path), files))
    }

    /// The directory of the live generation, or of the first one. A generation that is being put back counts too.
    static func live(in path: String) throws -> String {
        let names = Files.exists(path) ? try Files.list(path) : []
        let generations = names.compactMap {
            number($0) ?? ($0.hasPrefix("opening-") ? number(String($0.dropFirst(8))) : nil)
        }
        return subdirectory(path, generations.max() ?? 1)
    }

    /// Where a generation's files are kept while it is being opened.
    static func copyPath(of state: String) -> String {
        Files.parent(of: state) + "/opening-" + Files.name(of: state)
    }

    /// Removes what interrupted installations left, once the live generation is known to be good.
    func removeLeftovers() throws {
        let generation = live.withLock { $0.generation }
        for name in try Files.list(path) {
            let isLeftover =
                name.hasPrefix("incoming-")
                ? PositionNote.read(in: path + "/" + name) == nil
                : name.hasPrefix(EntrySpool.namePrefix) || Self.number(name).map { $0 < generation } ?? false
            if isLeftover { try Files.remove(path + "/" + name) }
        }
        try removeParts(upTo: files.applied().index)
    }

    /// Removes the parts of snapshots that are of no more use, because the state has reached their index without them.
    public func removeParts(upTo applied: LogIndex) throws {
        try receivers.withLock { receivers in
            if receivers.newest?.isReceiving == true { return }
            for part in try parts() where part.note.mark.index <= applied { try Files.remove(part.path) }
        }
    }

    private func parts() throws -> [(path: String, note: PositionNote)] {
        try Files.list(path).filter { $0.hasPrefix("incoming-") }.map { path + "/" + $0 }
            .compactMap { part in PositionNote.read(in: part).map { (part, $0) } }
    }

    /// The live state's files.
    public var files: StateFiles { live.withLock { $0.files } }

    /// Begins to receive a snapshot. An unfinished receiver is suspended, because its connection may be dead without
    /// knowing it. Parts of other snapshots are removed.
    /// - Parameter id: the snapshot's id, if its sender can resume. The receiver then goes on with a part that is here.
    public func makeReceiver(resuming id: SnapshotID? = nil) throws -> SnapshotReceiver {
        try receivers.withLock { receivers in
            receivers.newest?.suspend()
            repeat { receivers.count += 1 } while Files.exists(path + "/incoming-\(receivers.count)")
            let place = path + "/incoming-\(receivers.count)"
            for part in try parts() {
                if part.note.position.id == id {
                    try Files.move(part.path, to: place)
                } else {
                    try Files.remove(part.path)
                }
            }
            let receiver = try SnapshotReceiver(into: place, of: self, id: id)
            receivers.newest = receiver
            return receiver
        }
    }

    /// Makes the closed, durable state in `incoming` the live one.
    func install(_ incoming: String) throws -> StateFiles {
        try live.withLock { live in
            let next = Self.subdirectory(path, live.generation + 1)
            try Files.move(incoming, to: next)
            let files = try StateFiles(path: next)
            live.files.database.destroyWhenClosed()
            live = (live.generation + 1, files)
            return files
        }
    }

    /// The generation whose directory has this name; nil for other names.
    private static func number(_ name: String) -> Int? {
        name.utf8.count >= 6 && name.allSatisfy { $0.isASCII && $0.isNumber } ? Int(name) : nil
    }

    private static func generation(of path: String) -> Int {
        number(Files.name(of: path)) ?? 1
    }

    private static func subdirectory(_ path: String, _ generation: Int) -> String {
        path + "/" + Files.digits(generation)
    }
}

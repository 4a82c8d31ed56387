import Foundation
import LocalNode

/// Judges ``Promise/oneWriter`` and ``Promise/nothingLost``. It also plays the visitors of ``Application/files``, who keep
/// adding rows to its volume.
final class DataCheck {
    /// Data that must exist until a person has it deleted.
    private struct Holding<Content> {
        let application: Application
        /// The token of the last assignment that has used it.
        let token: Int64
        let content: Content
    }

    private unowned let world: World
    /// The machine of each volume that a run has used, by its directory.
    private var volumes: [String: Holding<Machine>] = [:]
    /// All rows that were acknowledged.
    private var rows: Holding<[UInt8]>?
    /// The rows at the times of restores. A restore keeps them beside the volume.
    private var replacedRows: [Holding<[UInt8]>] = []
    /// The content that restores have brought since the last row.
    private var restored: Set<[UInt8]> = []
    private var everRestored: Set<[UInt8]> = []
    /// People have ordered the deletion of each application's data up to these tokens.
    private var deletableBelow: [Application: Int64] = [:]
    private var drainedWithData: Set<String> = []

    init(in world: World) { self.world = world }

    func noteOrder(_ step: Step) {
        if step.verb == .drainData { drainedWithData.insert(step.machines[0]) }
        guard step.verb == .destroyVolumes else { return }
        for delay in [0, People.longestCommit] {
            world.scheduler.schedule(after: delay) { [self] in
                deletableBelow[step.application] = world.store.revision + 1
            }
        }
    }

    func allowRestored(_ content: [UInt8]) {
        restored.insert(content)
        everRestored.insert(content)
    }

    /// Allows the undoing of a restore to bring back any content that was restored or replaced earlier, and nothing else.
    func allowReturn() { restored.formUnion(everRestored.union(replacedRows.map(\.content))) }

    func willStart(_ run: ScriptedRun) {
        guard let volume = run.volume else { return }
        let rivals = world.liveRuns.filter {
            $0.volume == volume || (run.application == .files && $0.key.instance == run.key.instance)
        }
        if let rival = rivals.first { world.fail(.oneWriter, "\(run.name) starts while \(rival.name) is alive") }
        volumes[volume] = Holding(application: run.application, token: run.key.token, content: run.machine)
    }

    func tick() {
        for run in world.liveRuns where run.key.instance == Application.files.instance(0) && run.isHealthy {
            addRow(to: run)
        }
        for (path, volume) in volumes.sorted(by: { $0.key < $1.key }) where access(path, F_OK) != 0 {
            volumes[path] = nil
            world.timeline.count(.volumesDeleted)
            if !mayBeDeleted(volume), !drainedWithData.contains(volume.content.name) {
                world.fail(.nothingLost, "a volume of \(volume.application) on \(volume.content.name) is deleted")
            }
        }
    }

    /// Fails the run unless some volume still has each set of rows.
    func requireAllRows() {
        let stored = world.machines.flatMap { machine in
            let root = "\(machine.directory)/volumes"
            let paths = (try? FileManager.default.subpathsOfDirectory(atPath: root)) ?? []
            return paths.filter { $0.hasSuffix("/\(Application.dataFile)") }.map { content(of: "\(root)/\($0)") }
        }
        for wanted in replacedRows + [rows].compactMap(\.self) where !mayBeDeleted(wanted) {
            guard !stored.contains(where: { $0.starts(with: wanted.content) }) else { continue }
            world.fail(.nothingLost, "no volume has the \(Self.count(wanted.content)) rows of files")
        }
    }

    private func addRow(to run: ScriptedRun) {
        let path = "\(run.volume ?? "")/\(Application.dataFile)"
        let found = content(of: path)
        if let rows, found != rows.content, !mayBeDeleted(rows) {
            guard restored.contains(found) else {
                let counts = "\(Self.count(found)) rows, and \(Self.count(rows.content)) were acknowledged"
                return world.fail(.nothingLost, "\(run.name) has \(counts)")
            }
            replacedRows.append(rows)
        }
        let extended = found + Array("\(world.now)\n".utf8)
        try? replaceFile(path, extended)
        rows = Holding(application: .files, token: run.key.token, content: extended)
        restored = []
    }

    private func mayBeDeleted(_ assigned: Holding<some Any>) -> Bool {
        assigned.token < deletableBelow[assigned.application] ?? 0
    }

    private func content(of path: String) -> [UInt8] { (try? readSmallFile(path)) ?? [] }

    private static func count(_ rows: [UInt8]) -> Int { rows.count { $0 == UInt8(ascii: "\n") } }
}

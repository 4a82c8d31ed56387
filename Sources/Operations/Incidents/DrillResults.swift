import CloudModel
import EtcdClient
import LaunchModel

/// The results of all assemblies' drills, and the drills that have not ended.
package struct DrillResults: Sendable {
    /// By the assembly's name.
    private var results: [String: DrillStatus] = [:]
    private var open: [TrialID: Trial] = [:]

    package init() {}

    /// Takes a put, or a deletion for nil. It ignores the keys of other records.
    package mutating func apply(_ key: String, _ value: [UInt8]?) {
        guard let match = KeyKind.match(key), let name = match.names.first else { return }
        if match.kind == .drill {
            results[name] = value.flatMap { try? DrillStatus(json: $0) }
        } else if match.kind == .trial, let id = TrialID(name) {
            let trial: Trial? = value.flatMap { try? Trial(json: $0) }
            let isOpen = trial?.purpose == Trial.Purpose.drill && trial?.result == nil
            open[id] = isOpen ? trial : nil
        }
    }

    /// Returns the row of each assembly with a backup, an archive or a result. Those that need attention come first.
    ///
    /// - Parameter areScheduled: whether the cluster orders drills by itself.
    func rows(in inventory: Inventory, areScheduled: Bool, of sees: (String) -> Bool) -> [ClusterStatus.Drill] {
        var rows: [ClusterStatus.Drill] = []
        for name in inventory.specifications.keys.sorted() where sees(name) {
            guard let stored = inventory.specifications[name] else { continue }
            let isRunning = open.values.contains { $0.assembly == name && $0.launch == stored.createRevision }
            let isSaved = stored.value.components.contains { $0.backup != nil || $0.hasArchive }
            guard isSaved || isRunning || results[name] != nil else { continue }
            let isOff: Bool = !areScheduled || stored.value.settings?.drill?.isEnabled == false
            rows.append(
                ClusterStatus.Drill(
                    assembly: name, last: results[name]?.last.withoutLines,
                    verdict: results[name]?.verdict?.withoutLines, obstacle: stored.value.trialObstacle,
                    isRunning: isRunning, isOff: isOff ? true : nil))
        }
        let failed = rows.filter { $0.hasFailed }
        let unproved = rows.filter { !$0.hasFailed && !$0.isChecked }
        let checked = rows.filter { $0.isChecked }
        return failed + unproved + checked
    }
}

extension ClusterStatus {
    /// The drills of an assembly, or of the cluster's own backup.
    package struct Drill: Codable, Sendable {
        /// nil for the cluster's own.
        package var assembly: String?
        /// The last drill that was not cancelled; nil before the first.
        package var last: TrialSummary?
        /// The last drill that was `checked`, `restored` or `failed`.
        package var verdict: TrialSummary?
        /// Why the assembly cannot be copied as it is now.
        package var obstacle: TrialProblem?
        package var isRunning: Bool
        /// No drill runs unless a person orders it; nil for false.
        package var isOff: Bool?
    }
}

extension ClusterStatus.Drill {
    init(ofCluster offsite: OffsiteStatus) {
        let verdict = offsite.drillVerdict
        self.init(assembly: nil, last: offsite.drill, verdict: verdict, obstacle: nil, isRunning: offsite.awaitsDrill)
        if offsite.drillSeconds == nil { isOff = true }
    }

    fileprivate var hasFailed: Bool { verdict?.outcome == TrialSummary.Outcome.failed }
    fileprivate var isChecked: Bool {
        !hasFailed && obstacle == nil && last?.outcome == TrialSummary.Outcome.checked
    }
}

extension TrialSummary {
    /// The same for viewers. The lines may be the output of a command that has read the data.
    package var withoutLines: TrialSummary {
        var summary = self
        summary.problem?.lastLines = nil
        return summary
    }
}

extension LaunchStore {
    func drillBook(of names: [String]) async throws -> DrillResults {
        var keys: [KeyValue] = try await client.get(.prefix(Keys.trials)).kvs
        // A transaction has at most 128 operations.
        for start in stride(from: 0, to: names.count, by: 100) {
            let ranges: [KeyRange] = names[start...].prefix(100).map { KeyRange.key(Keys.drill($0)) }
            let read = try await client.commit(Transaction().then(ranges.map { .get($0) }))
            for index in ranges.indices { keys += read.get(index)?.kvs ?? [] }
        }
        var book = DrillResults()
        for stored in keys { book.apply(stored.keyText, stored.value) }
        return book
    }
}

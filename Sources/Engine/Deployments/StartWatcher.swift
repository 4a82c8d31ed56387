import LaunchModel
import Operations
import Scheduler

/// Looks at the instances during a rollout, because no event reports a pull or a run that does not become ready.
struct StartWatcher {
    /// The most messages about slow starts that are logged. A message may quote a program's answer, which can differ each
    /// time, so dropping duplicates is not enough.
    private static let mostSlowStarts = 20

    private var news = PreparationProblems()
    private var shown: Set<String> = []
    private var lastLook = ContinuousClock.now

    /// Logs what is new.
    mutating func look(at assembly: Assembly, leading: Leading, _ transcript: inout DeploymentTranscript) async {
        guard ContinuousClock.now - lastLook >= PreparationProblems.pause else { return }
        // The view may lag behind the store, or have a later launch of the name.
        guard let view = await leading.snapshot()?.checkedAssembly(assembly.name),
            view.specification?.createRevision == assembly.launch
        else { return }
        var inventory = Inventory()
        for (instance, byNode) in view.reports {
            for (node, entry) in byNode { inventory.reports[Slot(instance: instance, node: node)] = entry.value }
        }
        let detail = AssemblyDetail(assembly, inventory)
        lastLook = .now
        for line in news.lines(in: detail) { transcript.add(line) }
        for text in detail.slowStarts(at: .now) where shown.count < Self.mostSlowStarts && shown.insert(text).inserted {
            transcript.add(text)
        }
    }
}

extension AssemblyDetail {
    /// A start is reported as slow only after this time.
    private static let quietMilliseconds: Int64 = 15_000

    /// Names the runs that are up and do not count as running yet, for example because they listen at the wrong port.
    fileprivate func slowStarts(at now: Timestamp) -> [String] {
        instances.compactMap { place in
            guard let report = place.report, report.state == .starting, report.pid != nil, let reason = report.reason,
                let start = report.startedAt
            else { return nil }
            // A run that has been ready also reports `starting` while it is replaced.
            let age = now.milliseconds - max(start, report.since).milliseconds
            return age > Self.quietMilliseconds ? "\(place.instance) \(reason)" : nil
        }
    }
}

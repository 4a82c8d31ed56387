import AgentCore
import LaunchModel

/// Makes the samples of one run.
final class RunMeter {
    /// A run rests after this long with less than a thousandth of a core.
    static let restAfterMilliseconds: Int64 = 30_000

    let instance: String
    var run: LiveRun {
        didSet {
            sampled = nil
            if run.startedAt != oldValue.startedAt { series = nil }
        }
    }
    var tree: ProcessTree
    private let socket: MetricSocket?
    private var clockedCores: Double?
    private var clockedAt: Int64 = 0
    private var workedAt: Int64 = 0
    private var sampled: (cores: Double?, findings: ProcessTree.Findings)?
    private var series: Series?
    /// One bit for each built-in metric, set if the series has it.
    private var builtIn = 0

    init(_ run: LiveRun, socket: MetricSocket?) {
        instance = run.key.instance.description
        self.run = run
        self.socket = socket
        tree = ProcessTree(main: run.pid)
    }

    func isResting(at now: Int64) -> Bool { !tree.isBusy && now - workedAt >= Self.restAfterMilliseconds }

    /// - Parameters:
    ///   - seconds: the time since the last tick.
    ///   - isItsTurn: a resting run is read only in its turn. Its use since the last turn counts then, so none is lost.
    func readClocks(at now: Int64, seconds: Double, isItsTurn: Bool) {
        guard isItsTurn || !isResting(at: now) else {
            clockedCores = 0
            return
        }
        let used = tree.isKnown ? tree.readClocks(at: now) : nil
        if used.map({ $0 * 1e6 >= Double(now - clockedAt) }) ?? true { workedAt = now }
        (clockedCores, clockedAt) = (used.map { $0 / seconds }, now)
    }

    /// Adds the run's sample if it has changed. It allocates only when the metrics' names change.
    ///
    /// - Parameter values: a scratch buffer, which all meters share.
    func addSample(to change: inout Change, using values: inout [Double]) {
        var none = Gauges()
        guard let socket else { return addSample(to: &change, using: &values, &none) }
        socket.gauges.withLock { addSample(to: &change, using: &values, &$0) }
    }

    private func addSample(to change: inout Change, using values: inout [Double], _ gauges: inout Gauges) {
        let findings = tree.findings
        let cores = clockedCores.map { (($0 + findings.unclockedCores) * 1_000).rounded() / 1_000 }
        gauges.expire(at: change.end)
        guard gauges.hasNewValues || gauges.hasNewNames || cores != sampled?.cores || findings != sampled?.findings
        else { return }
        sampled = (cores, findings)

        var known = 0
        values.removeAll(keepingCapacity: true)
        forEachBuiltIn(cores, findings) { _, value in
            known = known << 1 | (value == nil ? 0 : 1)
            if let value { values.append(value) }
        }
        for gauge in gauges.entries { values.append(gauge.value) }
        let isNew = series == nil || known != builtIn || gauges.hasNewNames
        if isNew {
            var names: [String] = []
            forEachBuiltIn(cores, findings) { if $1 != nil { names.append($0.rawValue) } }
            series = Series(
                instance: instance, token: run.key.token, startedAt: run.startedAt.milliseconds,
                names: names + gauges.entries.map(\.name))
        }
        (builtIn, gauges.hasNewValues, gauges.hasNewNames) = (known, false, false)
        if let series { change.add(series, values, isNew: isNew) }
    }

    private func forEachBuiltIn(_ cores: Double?, _ findings: ProcessTree.Findings, _ visit: (Metric, Double?) -> Void)
    {
        visit(.cpu, cores)
        visit(.memory, findings.memory)
        visit(.restarts, Double(run.restarts))
        visit(.healthy, run.isReady ? 1 : run.isUnhealthy ? 0 : nil)
        visit(.diskRead, findings.disk?.x.rounded())
        visit(.diskWrite, findings.disk?.y.rounded())
        visit(.networkIn, findings.network?.x.rounded())
        visit(.networkOut, findings.network?.y.rounded())
    }
}

import AgentCore
import Feedback
import LaunchModel

/// Makes the samples of one run.
final class RunMeter {
    let instance: String
    var run: LiveRun { didSet { isTouched = true } }
    var tree: ProcessTree
    private let socket: MetricSocket?
    private var clockedCores: Double?
    private var sampled: (cores: Double?, findings: ProcessTree.Findings, sample: Sample)?
    /// The next sample may differ although the processes' figures do not.
    private var isTouched = true

    init(_ run: LiveRun, socket: MetricSocket?) {
        instance = run.key.instance.description
        self.run = run
        self.socket = socket
        tree = ProcessTree(main: run.pid)
    }

    /// - Parameter seconds: the time since the last call.
    func readClocks(at now: Int64, seconds: Double) {
        clockedCores = tree.isKnown ? tree.readClocks(at: now) / seconds : nil
    }

    /// Returns the run's sample if it has changed. For an idle run it allocates nothing.
    func sample(at now: Int64) -> Sample? {
        let findings = tree.findings
        let cores = clockedCores.map { (($0 + findings.unclockedCores) * 1_000).rounded() / 1_000 }
        let reported: [Gauges.Entry] =
            socket?.gauges.withLock { gauges in
                if !gauges.entries.isEmpty { gauges.expire(at: now) }
                return gauges.entries
            } ?? []
        guard isTouched || !reported.isEmpty || cores != sampled?.cores || findings != sampled?.findings else {
            return nil
        }
        isTouched = !reported.isEmpty

        let figures: [(Metric, Double?)] = [
            (.cpu, cores), (.memory, findings.memory), (.restarts, Double(run.restarts)),
            (.healthy, run.isReady ? 1 : run.isUnhealthy ? 0 : nil),
            (.diskRead, findings.disk?.x.rounded()), (.diskWrite, findings.disk?.y.rounded()),
            (.networkIn, findings.network?.x.rounded()), (.networkOut, findings.network?.y.rounded()),
        ]
        var (names, values): ([String], [Double]) = ([], [])
        names.reserveCapacity(figures.count + reported.count)
        values.reserveCapacity(figures.count + reported.count)
        for case (let metric, let value?) in figures {
            names.append(metric.rawValue)
            values.append(value)
        }
        for gauge in reported {
            names.append(gauge.name)
            values.append(gauge.value)
        }
        let last = sampled?.sample
        // The history keeps one copy of equal names.
        if let last, last.names == names { names = last.names }
        let sample = Sample(token: run.key.token, startedAt: run.startedAt.milliseconds, names: names, values: values)
        sampled = (cores, findings, sample)
        return sample == last ? nil : sample
    }
}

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

        let last = sampled?.sample
        // The names seldom change. Until they do, all samples of the run share one array of them.
        var names = last?.names ?? []
        var values: [Double] = []
        values.reserveCapacity(names.count)
        func add(named name: String, _ value: Double) {
            if values.count == names.count || names[values.count] != name { names[values.count...] = [name] }
            values.append(value)
        }
        func add(_ metric: Metric, _ value: Double?) { if let value { add(named: metric.rawValue, value) } }
        add(.cpu, cores)
        add(.memory, findings.memory)
        add(.restarts, Double(run.restarts))
        add(.healthy, run.isReady ? 1 : run.isUnhealthy ? 0 : nil)
        add(.diskRead, findings.disk?.x.rounded())
        add(.diskWrite, findings.disk?.y.rounded())
        add(.networkIn, findings.network?.x.rounded())
        add(.networkOut, findings.network?.y.rounded())
        for gauge in reported { add(named: gauge.name, gauge.value) }
        if names.count > values.count { names.removeSubrange(values.count...) }
        let sample = Sample(token: run.key.token, startedAt: run.startedAt.milliseconds, names: names, values: values)
        sampled = (cores, findings, sample)
        return sample == last ? nil : sample
    }
}

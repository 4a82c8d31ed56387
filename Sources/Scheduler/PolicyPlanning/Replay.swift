import Feedback
import LaunchModel

/// Runs one policy over recorded feedback, in a cluster that obeys at once.
///
/// Scaling sees the recorded total of its metric, spread evenly over the instances that it would have had. Healing sees
/// the recorded health checks, as if no remedy had changed them.
public struct Replay {
    /// The longest recording that is replayed. A longer one is cut to its end.
    public static let longestMilliseconds: Int64 = 31 * 86_400_000
    /// After its last frame, a node's instances count as unmeasured for this long, and then as gone.
    private static let silenceMilliseconds: Int64 = 60_000

    /// An instance at one moment of the recording; without a sample if its node is silent.
    private typealias Recorded = (instance: InstanceID, node: String, sample: Sample?)

    private let policy: Policy
    private var pilot: PolicyController
    private var situation = Situation(steering: Steering(launch: 1))
    private var windows = Windows()
    /// The start of each imagined instance of a scaled component.
    private var starts: [Int64] = []

    /// Returns the decisions that a policy of a sound specification would have made.
    ///
    /// - Parameter recording: the frames of each node.
    /// - Parameter checkpoint: is called before each step, and ends the replay by throwing.
    public static func decisions(
        of policy: Policy, in specification: AssemblySpecification, recording: [String: [Frame]],
        checkpoint: () throws -> Void = {}
    ) rethrows -> [Steering.Decision] {
        var specification = specification
        specification.policies = [policy]
        var replay = Replay(policy: policy, pilot: PolicyController(specification))
        return try replay.run(recording, checkpoint)
    }

    private mutating func run(_ recording: [String: [Frame]], _ checkpoint: () throws -> Void) rethrows -> [Steering
        .Decision]
    {
        var tapes = recording.sorted { $0.key < $1.key }.map {
            (node: $0.key, frames: $0.value.sorted { $0.time < $1.time }[...])
        }
        guard let start = tapes.compactMap(\.frames.first?.start).min(),
            let end = tapes.compactMap(\.frames.last?.time).max()
        else { return [] }
        var decisions: [Steering.Decision] = []
        var now = max(start, end - Self.longestMilliseconds)
        while now < end {
            try checkpoint()
            var recorded: [Recorded] = []
            var step: Int64 = 10_000
            for index in tapes.indices {
                while let next = tapes[index].frames.dropFirst().first, next.start <= now {
                    tapes[index].frames.removeFirst()
                }
                let (node, frames) = tapes[index]
                if let next = frames.first(where: { $0.start > now }) { step = min(step, max(1_000, next.start - now)) }
                guard let frame = frames.first, frame.start <= now, now - frame.time < Self.silenceMilliseconds else {
                    continue
                }
                for (name, sample) in frame.samples {
                    guard let instance = InstanceID(name), instance.assembly == pilot.specification.name,
                        policy.components.contains(instance.component)
                    else { continue }
                    recorded.append((instance, node, now - frame.time < 2_000 ? sample : nil))
                }
            }
            step = min(step, end - now)
            if policy.scale != nil { spreadLoad(recorded, from: now, for: step) } else { reportHealth(recorded) }
            now += step
            guard let steering = pilot.steer(situation, feedback: windows, now: Timestamp(milliseconds: now)) else {
                continue
            }
            decisions += steering.decisions.filter { $0.sequence > situation.lastCopied }
            situation.steering = steering
            situation.lastCopied = decisions.count
        }
        return decisions
    }

    private mutating func spreadLoad(_ recorded: [Recorded], from start: Int64, for span: Int64) {
        let specification = pilot.specification.steered(by: situation.steering)
        guard let (name, interest) = pilot.interests.first, let component = specification.component(name) else {
            return
        }
        starts =
            Array(starts.prefix(component.count))
            + repeatElement(starts.isEmpty ? 0 : start, count: max(0, component.count - starts.count))
        var (settled, young): ([Double], [Double]) = ([], [])
        var isComplete = true
        for (_, _, sample) in recorded {
            guard let sample, let value = sample[interest.metric] else {
                isComplete = false
                continue
            }
            if start >= sample.startedAt + interest.graceMilliseconds {
                settled.append(value)
            } else {
                young.append(value)
            }
            if sample[Metric.healthy.rawValue] != 1 { isComplete = false }
        }
        var metrics = [Metric.healthy.rawValue: isComplete ? 1.0 : 0]
        if !settled.isEmpty {
            // An instance in its grace period counts with at most the mean of the others. Any load above that is taken as
            // the cost of its start.
            let sum = settled.reduce(0, +)
            metrics[interest.metric] =
                young.reduce(sum) { $0 + min($1, sum / Double(settled.count)) } / Double(starts.count)
        }
        var frame = Frame(time: start + span, spanMilliseconds: span, samples: [:])
        situation.instances = [:]
        for (index, startedAt) in starts.enumerated() {
            let instance = InstanceID(assembly: specification.name, component: name, index: index)
            situation.instances[instance] = Self.place(instance, component, on: "")
            frame.samples[instance.description] = Sample(startedAt: startedAt, metrics)
        }
        windows.add(frame, from: "", interests: ["\(specification.name).\(name)": interest])
    }

    private mutating func reportHealth(_ recorded: [Recorded]) {
        let earlier = situation.instances
        situation.instances = [:]
        for (instance, node, sample) in recorded.sorted(by: { $0.sample?.token ?? 0 < $1.sample?.token ?? 0 }) {
            guard let component = pilot.specification.component(instance.component) else { continue }
            var placed = earlier[instance] ?? Self.place(instance, component, on: node)
            placed.node = node
            if let remedy = situation.steering.remedies[instance.description] {
                placed.token = remedy.token + (remedy.replace == true ? 1 : 0)
                placed.assignment.restart = remedy.restart
            }
            placed.report = sample?[Metric.healthy.rawValue].map { healthy in
                var report = Report(
                    token: placed.token, generation: 1, state: .running, since: Timestamp(milliseconds: 0))
                report.restart = placed.assignment.restart
                if healthy < 0.5 { (report.state, report.unhealthy) = (.starting, "as recorded") }
                return report
            }
            situation.instances[instance] = placed
        }
    }

    private static func place(_ instance: InstanceID, _ component: ComponentSpecification, on node: String)
        -> Situation.Placed
    {
        let assignment = Assignment(instance: instance, launch: 1, generation: 1, run: true, component: component)
        return Situation.Placed(node: node, token: 0, assignment: assignment, report: nil)
    }
}

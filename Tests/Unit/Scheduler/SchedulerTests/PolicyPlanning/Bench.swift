import AssemblyFile
import Feedback
import LaunchModel
import PolicyPlanning

/// One component `web` under one policy, on a node that obeys at once. The time starts at midnight.
struct Bench {
    static let midnight: Int64 = 20_000 * 86_400_000

    var pilot: PolicyController
    var situation = Situation(steering: Steering(launch: 1))
    /// The indexes of instances that send no feedback, and of those that fail.
    var silent: Set<Int> = []
    var sick: Set<Int> = []
    var sicken: (inout Report) -> Void = { ($0.state, $0.unhealthy) = (.starting, "status 500") }
    var room = 100
    var canMove = true
    private(set) var writes = 0
    private(set) var frames: [Frame] = []
    private var windows = Windows()
    private var starts: [InstanceID: Int64] = [:]
    var now = midnight

    init(_ rule: String, web: String = "") throws {
        let text = "{name: a, components: {web: {command: x, \(web)}}, policies: {p: {\(rule)}}}"
        pilot = PolicyController(try AssemblyFile.read(Array(text.utf8), file: "f"))
    }

    var lastText: String { situation.steering.decisions.last?.text ?? "" }

    /// Returns the decisions of some seconds, each as its second and its words before the colon.
    ///
    /// - Parameter load: the total of `cpu`; nil if the node sends nothing.
    mutating func run(_ seconds: Int, load: Double? = nil) -> [String] {
        var told: [String] = []
        for second in 1...seconds {
            obey()
            now += 1_000
            if let load { measure(load) }
            guard let next = pilot.steer(situation, feedback: windows, now: Timestamp(milliseconds: now)) else {
                continue
            }
            told += next.decisions.filter { $0.sequence > situation.lastCopied }.map {
                "\(second) \($0.text.prefix { $0 != ":" })"
            }
            situation.steering = next
            situation.lastCopied = next.decisions.last?.sequence ?? 0
            writes += 1
        }
        return told
    }

    private mutating func measure(_ load: Double) {
        var frame = Frame(time: now, spanMilliseconds: 1_000, samples: [:])
        for (instance, start) in starts where !silent.contains(instance.index) {
            let metrics = ["cpu": load / Double(starts.count), "healthy": sick.contains(instance.index) ? 0 : 1]
            frame.samples["\(instance)"] = Sample(token: 1, startedAt: start, metrics)
        }
        frames.append(frame)
        windows.add(frame, from: "n1", interests: pilot.interests["web"].map { ["a.web": $0] } ?? [:])
    }

    private mutating func obey() {
        let specification = pilot.specification.steered(by: situation.steering)
        starts = specification.instances.prefix(room).reduce(into: [:]) { $0[$1] = starts[$1] ?? now }
        situation.instances = situation.instances.filter { starts[$0.key] != nil }
        for instance in starts.keys {
            let new = Assignment(
                instance: instance, launch: 1, generation: 1, run: true, component: specification.components[0])
            var placed = situation.instances[instance] ?? .init(node: "n1", token: 1, assignment: new, report: nil)
            if let remedy = situation.steering.remedies["\(instance)"], remedy.token == placed.token {
                placed.assignment.restart = remedy.restart
                if remedy.replace == true, canMove { (placed.node, placed.token) = ("n2", placed.token + 1) }
            }
            var report = Report(token: placed.token, generation: 1, state: .running, since: Timestamp(milliseconds: 0))
            report.restart = placed.assignment.restart
            if sick.contains(instance.index) { sicken(&report) }
            placed.report = report
            situation.instances[instance] = placed
        }
    }
}

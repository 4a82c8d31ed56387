import LaunchModel
import PolicyPlanning
import Scheduler

/// Keeps a `PolicyController` for each assembly with policies, and turns their decisions into transactions. It does no I/O.
struct PolicyControllers {
    /// The feedback that the policies need of one node.
    struct Need: Hashable {
        var address: String
        /// By `ASSEMBLY.COMPONENT`.
        var interests: [String: Interest] = [:]
        /// The node is an ingress node, and is asked for the traffic of its routes.
        var isDoor = false
    }

    /// By assembly, with the store's revision of the specification. An unsound specification has no controller.
    private var pilots: [String: (revision: Int64, pilot: PolicyController?)] = [:]

    /// Returns the writes that are due, and the needs by node.
    mutating func decide(_ view: ClusterView, feedback: Windows, now: Timestamp) -> (
        steps: [Step], needs: [String: Need]
    ) {
        var (steps, needs): ([Step], [String: Need]) = ([], [:])
        var gone = Set(pilots.keys)
        for (name, assembly) in view.assemblies {
            guard let stored = assembly.specification, let specification = stored.value,
                assembly.steering != nil || specification.policies?.contains(where: { $0.place == nil }) == true
            else { continue }
            gone.remove(name)
            if pilots[name]?.revision != stored.modRevision {
                let isSound = specification.complaint(named: name) == nil
                pilots[name] = (stored.modRevision, isSound ? PolicyController(specification) : nil)
            }
            let interests = pilots[name]?.pilot?.interests ?? [:]
            Self.add(interests, of: assembly, in: view, to: &needs)
            for (component, interest) in interests where RouteMetric(rawValue: interest.metric) != nil {
                for node in view.ingressRevisions.keys {
                    guard let address = view.nodes[node]?.value?.agentAddress else { continue }
                    needs[node, default: Need(address: address)].interests["\(name).\(component)"] = interest
                    needs[node]?.isDoor = true
                }
            }
            guard let situation = Situation(assembly, in: view),
                let steering = pilots[name]?.pilot?.steer(situation, feedback: feedback, now: now)
            else { continue }
            steps.append(Self.step(writing: steering, of: name, assembly))
        }
        for name in gone { pilots[name] = nil }
        return (steps, needs)
    }

    private static func add(
        _ interests: [String: Interest], of assembly: AssemblyView, in view: ClusterView, to needs: inout [String: Need]
    ) {
        for (instance, places) in assembly.assignments {
            guard let interest = interests[instance.component] else { continue }
            for node in places.keys where view.alive[node] != nil {
                guard let address = view.nodes[node]?.value?.agentAddress else { continue }
                needs[node, default: Need(address: address)].interests["\(instance.assembly).\(instance.component)"] =
                    interest
            }
        }
    }

    /// Each step of the planner writes the assembly's record, so its revision stands for all assignments.
    private static func step(writing steering: Steering, of name: String, _ assembly: AssemblyView) -> Step {
        var step = Step(.assembly(name))
        step.compares = [
            Step.Compare(key: Keys.steering(name), modRevision: assembly.steering?.modRevision ?? 0),
            Step.Compare(key: Keys.specification(name), modRevision: assembly.specification?.modRevision ?? 0),
            Step.Compare(key: Keys.wanted(name), modRevision: assembly.wanted?.modRevision ?? 0),
            Step.Compare(key: Keys.state(name), modRevision: assembly.record?.modRevision ?? 0),
        ]
        step.puts = [Step.Put(key: Keys.steering(name), value: assembly.steering?.rewritten(steering) ?? steering.json)]
        return step
    }
}

extension Situation {
    /// nil while the assembly is being destroyed, or until the planner has seen its specification.
    fileprivate init?(_ assembly: AssemblyView, in view: ClusterView) {
        guard let specification = assembly.specification, let wanted = assembly.wanted?.value,
            wanted.state != .destroyed,
            let record = assembly.record?.value, record.launch == specification.createRevision,
            record.revision ?? 1 == specification.value?.revisionNumber
        else { return nil }
        self.init(steering: assembly.currentSteering ?? Steering(launch: record.launch))
        lastCopied = record.lastDecision ?? 0
        isRunning = wanted.state == .running
        isUpdating = record.rollout != nil && record.isRolloutStuck != true
        hasOtherNodes = view.alive.count > 1
        for (instance, places) in assembly.assignments {
            guard let (node, stored) = places.max(by: { $0.value.createRevision < $1.value.createRevision }),
                let assignment = stored.value, assignment.instance == instance, assignment.scheduled == nil
            else { continue }
            let placed = Placed(
                node: node, token: stored.createRevision, assignment: assignment,
                report: assembly.report(of: instance, on: node))
            instances[instance] = placed
        }
    }
}

import Bundles
import LaunchModel
import TOSCALifecycle
import TOSCAModel

/// Makes each host's plan, and the parts of its component that follow from the plan.
struct Plans {
    private var plans: [String: HostPlan] = [:]
    /// The hosts that each host waits for. It may have circles.
    private var order = Precedence()
    private let containers: Set<String>
    private let luggage: HostFiles

    init(_ topology: Topology, _ hosts: Hosts, _ maker: ScriptMaker, _ workflows: Workflows, _ findings: Findings) {
        containers = Set(hosts.all.filter(\.isContainer).map(\.name))
        luggage = maker.luggage
        for step in StepOrder(topology, hosts, maker, findings).sorted {
            guard let host = hosts[step.node]?.name else { continue }
            plans[host, default: HostPlan()].steps.append(step)
            plans[host]?.stops[step.node] = maker.scripts[Duty.name("stop", of: step.node)]
            plans[host]?.deletes[step.node] = maker.scripts[Duty.name("delete", of: step.node)]
            for other in step.awaits.keys { order.put(other, before: host) }
            wait(on: host, forValuesOf: step.script)
        }
        for relationship in topology.relationships {
            guard let source = hosts[relationship.source]?.name else { continue }
            wait(on: source, forValuesOf: maker.scripts[Duty.name("add_target", of: relationship.name)])
            wait(on: source, forValuesOf: maker.scripts[Duty.name("add_source", of: relationship.name)])
        }
        order.rank()
        for relationship in topology.relationships { addEnds(of: relationship, hosts, maker.scripts) }
        for host in hosts.all {
            guard var plan = plans[host.name] else { continue }
            (plan.ports, plan.mounts) = (host.component.ports?.map(\.name) ?? [], host.mounts)
            plan.activities = workflows.activities[host.name]
            if plan.activities != nil || plan.hasPlaybooks { plan.format = LifecycleLayout.format }
            plan.containers = plan.hostsRead.union(plan.ends.map(\.otherHost)).intersection(containers).sorted()
            plans[host.name] = plan
            if host.isContainer, let other = order.earlier[host.name]?.filter({ order.needs($0, host.name) }).min() {
                findings.refuse(
                    host.root.position,
                    "the container and the host \(other) wait for each other; give the nodes that need the container another host"
                )
            }
        }
    }

    private mutating func wait(on host: String, forValuesOf script: Script?) {
        let others = script?.sources.filter { $0.initial == nil }.flatMap(\.hosts) ?? []
        for other in others where other != host { order.put(other, before: host) }
    }

    private mutating func addEnds(of relationship: Topology.Relationship, _ hosts: Hosts, _ scripts: [String: Script]) {
        guard let from = hosts[relationship.source]?.name, let to = hosts[relationship.target]?.name else { return }
        func script(_ operation: String) -> Script? { scripts[Duty.name(operation, of: relationship.name)] }
        var source = HostPlan.End(
            relationship: relationship.name, isSource: true, node: relationship.source, otherNode: relationship.target,
            otherHost: to)
        var target = HostPlan.End(
            relationship: relationship.name, isSource: false, node: relationship.target, otherNode: relationship.source,
            otherHost: from)
        (source.add, source.change, source.remove) = (
            script("add_target"), script("target_changed"), script("remove_target")
        )
        (target.add, target.remove) = (script("add_source"), script("remove_source"))
        source.keepsLinks = [source.add, source.change, source.remove, target.add, target.remove].contains { $0 != nil }
        target.keepsLinks = source.keepsLinks
        // Without scripts, a relationship only decides the order of stopping. The engine handles that, so the runners need
        // the relationship only if the hosts form a cycle.
        guard source.keepsLinks || (from != to && order.needs(to, from)) else { return }
        plans[from]?.ends.append(source)
        plans[to]?.ends.append(target)
    }

    func files(of host: Host) -> [BundleEntry]? {
        guard !host.isContainer, let plan = plans[host.name] else { return nil }
        return luggage.entries(of: host) + [
            BundleEntry(path: LifecycleLayout.plan, content: .file(plan.json, isExecutable: false))
        ]
    }

    func component(of host: Host) -> ComponentSpecification {
        var component = host.component
        // Hosts in a circle start at the same time, and their runners wait for each other step by step.
        component.dependsOn = (order.earlier[host.name] ?? []).filter { !order.needs($0, host.name) }.sorted()
        guard !host.isContainer, let plan = plans[host.name] else {
            component.binds = component.dependsOn.isEmpty ? nil : component.dependsOn.map { Binding(component: $0) }
            // The engine publishes the address of a component only if it has a port.
            component.ports = component.ports ?? [PortSpecification(name: "main")]
            return component
        }
        component.runsLifecycle = true
        component.runsPlaybooks = plan.hasPlaybooks ? true : nil
        component.runsWorkflows = plan.activities == nil ? nil : true
        (component.command, component.arguments) = ("gulpd", [LifecycleContract.subcommand])
        component.readyAfterMilliseconds = 0
        component.restart.backoffMilliseconds = 500
        func milliseconds(_ scripts: [Script], plus seconds: Int) -> Int64 {
            Int64(min(86_400, scripts.reduce(seconds) { $0 + Int($1.timeoutSeconds) })) * 1_000
        }
        let patience =
            2 * StopPatience.scriptSeconds + host.nodes.count * (StopPatience.peerSeconds + StopPatience.processSeconds)
        component.stopGraceMilliseconds = milliseconds(
            plan.ends.compactMap(\.remove) + plan.stops.values, plus: patience)
        var update = UpdateRule()
        update.healthyWithinMilliseconds = milliseconds(
            plan.steps.compactMap(\.script) + plan.ends.compactMap(\.add), plus: 120)
        component.update = update
        return component
    }
}

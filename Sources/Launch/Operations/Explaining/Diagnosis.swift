import EtcdClient
import LaunchModel
import Placement

/// Finds the reasons of an ``Explanation`` in the store's records. It needs no engine.
struct Diagnosis {
    typealias Finding = Explanation.Finding

    /// A declared port of a running instance.
    struct Port: Sendable {
        var slot: Slot
        var name: String
        var host: String
        var number: Int

        func finding(_ failure: String) -> Finding {
            let address = Endpoints.Instance(instance: slot.instance, host: host, port: number).address
            return Finding(
                topic: .notReachable, instance: slot.instance, node: slot.node,
                text: "\(slot.instance) on \(slot.node) runs, but its port \(name) at \(address) \(failure)",
                next: "make it listen on $MEGAM_PORT_\(Names.variable(name)) at \(host) or 0.0.0.0, and check firewalls"
            )
        }
    }

    private let assembly: Assembly
    private var layout: Layout
    private(set) var findings: [Finding] = []
    private(set) var ports: [Port] = []

    private var name: String { assembly.name }
    private var inventory: Inventory { layout.inventory }

    init(_ assembly: Assembly, _ layout: Layout) {
        self.assembly = assembly
        self.layout = layout
        if assembly.wanted?.state ?? .running == .running, assembly.specification.complaint(named: name) == nil {
            examineUnassigned()
            let own = layout.holdings.filter { $0.key.assembly == assembly.name }.sorted { $0.key < $1.key }
            for holding in own.flatMap(\.value) where !holding.isCompleted { examine(holding) }
        }
        examineRecord()
        findings += inventory.engineFindings
    }

    private mutating func add(_ topic: Explanation.Topic, _ text: String, next: String) {
        findings.append(Finding(topic: topic, text: text, next: next))
    }

    /// Adds a finding whose text follows the instance's name and node.
    private mutating func add(
        _ topic: Explanation.Topic, _ holding: Layout.Holding, _ text: String, next: String, lastLines: [String]? = nil
    ) {
        let instance = holding.assignment.instance
        findings.append(
            Finding(
                topic: topic, instance: instance, node: holding.node, text: "\(instance) on \(holding.node) \(text)",
                lastLines: lastLines, next: next))
    }

    /// The engine and placement put their advice behind a semicolon.
    private static func splitAdvice(_ sentence: String) -> (fact: String, advice: String?) {
        guard let gap = sentence.firstRange(of: "; ") else { return (sentence, nil) }
        return (String(sentence[..<gap.lowerBound]), String(sentence[gap.upperBound...]))
    }

    // MARK: The assembly

    private mutating func examineRecord() {
        let follow = "megam events \(name) -w follows it"
        guard let record = assembly.record else {
            return add(.waiting, "no engine has looked at \(name) yet", next: follow)
        }
        let explained = Set(findings.compactMap(\.instance))
        for (key, text) in (record.hindrances ?? [:]).sorted(by: { $0.key < $1.key }) {
            guard let instance = InstanceID(key), !explained.contains(instance) else { continue }
            let (fact, advice) = Self.splitAdvice(text.contains(key) ? text : "\(key): \(text)")
            findings.append(Finding(topic: .waiting, instance: instance, text: fact, next: advice ?? follow))
        }
        if findings.isEmpty, record.state != .running {
            let reason = record.reason.map { ": \($0)" } ?? ""
            add(
                .state, "\(name) is \(record.state) since \(record.since)\(reason)",
                next: assembly.isStopped ? "megam start \(name)" : follow)
        }
        let note = assembly.specification.revision
        if let note, note.cause == .failure {
            add(
                .rollout,
                "the last update failed, and the engine went back to revision \(note.restores ?? 1): \(note.reason ?? "")",
                next: "read megam events \(name), correct the file, and megam update FILE")
        }
        if let rollout = record.rollout {
            let cancel = assembly.canCancelUpdate ? "; megam update --cancel \(name) calls it off" : ""
            add(.rollout, rollout, next: follow + cancel)
        }
        for (policy, text) in (assembly.steering?.hindrances ?? [:]).sorted(by: { $0.key < $1.key }) {
            add(
                .policy, "\(policy): \(text)",
                next: "megam top \(name) shows the figures; megam policy set changes the policy")
        }
    }

    // MARK: Its instances

    private mutating func examineUnassigned() {
        var told: Set<String> = []
        for (instance, component) in layout.unassigned(of: assembly.steered) {
            let pin = layout.nodesWithData(of: instance, component).first?.node
            guard let refusal = layout.place(instance, component, in: assembly.steered, only: pin).refusal else {
                continue
            }
            // The further instances of a component meet the same obstacles.
            guard pin != nil || told.insert(component.name).inserted else { continue }
            add(refusal, of: instance, component, pin: pin)
        }
    }

    private mutating func add(
        _ refusal: Placement.Refusal, of instance: InstanceID, _ component: ComponentSpecification, pin: String? = nil
    ) {
        let needs = component.requirements.resources
        let figures =
            needs == Resources() ? "" : " (it needs \(needs.millicores) millicores and \(needs.memoryBytes >> 20) MiB)"
        let escape = "its volumes are there, and megam move \(instance) --without-data starts it empty elsewhere"
        let (fact, advice) = Self.splitAdvice(refusal.description)
        let next = [advice, pin == nil ? nil : escape].compactMap(\.self).joined(separator: "; ")
        findings.append(
            Finding(topic: .notPlaced, instance: instance, text: fact + figures, nodes: refusal.nodes, next: next))
    }

    private mutating func examine(_ holding: Layout.Holding) {
        let (instance, component) = (holding.assignment.instance, holding.assignment.component)
        guard layout.isAlive(holding.node) || holding.report?.isFinal == true else { return examineLost(holding) }
        guard holding.assignment.run else {
            let missing = component.prerequisites.filter { !isUp($0) }
            guard let first = missing.first else { return }
            return add(
                .waiting, holding, "waits for \(missing.joined(separator: ", "))", next: "megam logs \(name).\(first)")
        }
        guard let report = holding.report else {
            return add(
                .waiting, holding, "is not reported by its agent yet", next: "read gulpd's log there if this lasts")
        }
        let logs = "read megam logs \(instance)"
        if report.state == .running {
            examineAddress(holding, report)
        } else if let answer = report.unhealthy {
            let times =
                component.health.map { " (threshold \($0.threshold), every \($0.intervalMilliseconds) ms)" } ?? ""
            add(
                .notHealthy, holding, "fails its check\(times): \(answer)",
                next: "\(logs); megam update FILE changes it or its check")
        } else if report.state == .failed || report.state == .waiting || report.failures ?? 0 > 0 {
            let fate = report.state == .failed ? "has failed" : "does not stay up"
            let cause = report.reason ?? report.lastEnd?.text ?? "its agent gives no reason"
            add(
                .failing, holding, "\(fate) (restarts: \(report.restarts)): \(cause)",
                next: "\(logs); megam update FILE changes it, and megam start \(name) tries again",
                lastLines: report.lastEnd?.lastLines)
        } else {
            let usual =
                component.health == nil
                ? "it must be up for \(component.readyAfterMilliseconds) ms" : "its check has not passed yet"
            add(
                .waiting, holding, "is starting since \(report.since): \(report.reason ?? usual)",
                next: "wait, or \(logs)")
        }
    }

    private func isUp(_ component: String) -> Bool {
        (0..<(assembly.steered.component(component)?.count ?? 0)).allSatisfy { index in
            layout.holdings[InstanceID(assembly: name, component: component, index: index)]?
                .contains { $0.isCompleted || $0.report?.state == .running } ?? false
        }
    }

    private mutating func examineLost(_ holding: Layout.Holding) {
        let (instance, component) = (holding.assignment.instance, holding.assignment.component)
        let back = "bring \(holding.node) back"
        guard !component.hasVolumes else {
            return add(
                .notReachable, holding, "waits for its lost node, which has its volumes",
                next: "\(back), or megam move \(instance) --without-data starts it empty elsewhere")
        }
        add(.notReachable, holding, "is cut off, because its node is lost", next: "\(back), or wait for a replacement")
        guard layout.holdings[instance]?.count == 1,
            let refusal = layout.place(instance, component, in: assembly.steered).refusal
        else { return }
        add(refusal, of: instance, component)
    }

    private mutating func examineAddress(_ holding: Layout.Holding, _ report: Report) {
        guard let host = inventory.nodes[holding.node]?.value.address else { return }
        func isLoopback(_ host: String) -> Bool { EtcdEndpoint(host: host, port: 0).isLoopback }
        if isLoopback(host), let other = inventory.nodes.filter({ !isLoopback($0.value.value.address) }).keys.min() {
            return add(
                .notReachable, holding, "is announced at \(host), which other hosts such as \(other) cannot reach",
                next: "start gulpd on \(holding.node) with --agent-advertise-address and an address that they reach")
        }
        let slot = Slot(instance: holding.assignment.instance, node: holding.node)
        for (name, number) in (report.ports ?? [:]).sorted(by: { $0.key < $1.key }) where (1...65_535).contains(number)
        {
            ports.append(Port(slot: slot, name: name, host: host, number: number))
        }
    }
}

extension Inventory {
    /// The findings about the engine and its brake, which hold for all assemblies.
    public var engineFindings: [Explanation.Finding] {
        guard engineLeader != nil else {
            return [
                .init(
                    topic: .engine, text: "no megamd leads, so nothing is placed, moved or updated",
                    next: "start megamd")
            ]
        }
        let old = oldEngineComplaint.map { Explanation.Finding(topic: .engine, text: $0, next: Self.oldEngineAdvice) }
        let brake = engineStatus?.value.brake.map {
            Explanation.Finding(
                topic: .brake, text: "nothing is moved since \($0.since): \($0.reason)",
                next:
                    "bring \($0.nodes.joined(separator: ", ")) back, or megam nodes forget NODE if one is gone for good"
            )
        }
        return [old, brake].compactMap(\.self)
    }
}

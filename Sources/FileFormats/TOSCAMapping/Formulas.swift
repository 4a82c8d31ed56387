import LaunchModel
import TOSCALifecycle
import TOSCAModel

/// Finds out who will know each value that a template leaves to run time.
struct Formulas {
    private let topology: Topology
    private let hosts: Hosts
    private let findings: Findings
    private let initialValues: [AttributeReference: Term]
    /// The duties that set each value, by its key.
    private(set) var writers: [String: [Duty]] = [:]
    /// `Script.outputs`, by the duty's name.
    private(set) var exports: [String: [String: String]] = [:]

    init(_ topology: Topology, _ hosts: Hosts, _ duties: [Duty], _ luggage: HostFiles, _ findings: Findings) {
        (self.topology, self.hosts, self.findings, initialValues) = (topology, hosts, findings, topology.initialValues)
        var readOutputs: [Entity: [Unknown]] = [:]
        let unknowns = topology.unknowns.union(duties.flatMap(\.operation.inputs.values).flatMap(\.unknowns))
        var stats = SetStats(read: unknowns.union(Targets(topology).testedAttributes), luggage)
        for unknown in unknowns {
            if case .operationOutput(let entity, _, _, _) = unknown { readOutputs[entity, default: []].append(unknown) }
        }
        for duty in duties {
            var outputs: [String: String] = [:]
            let declared = duty.operation.outputs.sorted { $0.key < $1.key }
            for (variable, attribute) in stats.outputs(of: duty).sorted(by: { $0.key < $1.key }) + declared {
                if duty.operation.isPlaybook, attribute.name == "public_address",
                    hosts.nodes[duty.node]?.isCompute == true
                {
                    findings.warn(
                        duty.operation.implementation.position,
                        "the operations of nodes on \(duty.node) run on the cluster's machine, not at the public_address that this sets"
                    )
                }
                outputs[Unknown.attribute(attribute).description] = variable
            }
            for unknown in readOutputs[duty.entity] ?? [] {
                guard
                    case .operationOutput(duty.entity, duty.operation.interface, duty.operation.name, let variable) =
                        unknown
                else { continue }
                outputs[unknown.description] = variable
            }
            exports[duty.name] = outputs
            for key in outputs.keys { writers[key, default: []].append(duty) }
        }
    }

    /// Returns the template's outputs in the form of `AssemblySpecification.outputs`.
    func outputs() -> [String: String]? {
        var outputs: [String: String] = [:]
        for output in topology.outputs {
            let formula = formula(output.value, at: output.position) { _, _ in
                findings.refuse(
                    output.position, "an artifact has a path only within an operation; export it from there")
                return ""
            }
            outputs[output.name] = String(decoding: formula.json, as: UTF8.self)
        }
        return outputs.isEmpty ? nil : outputs
    }

    /// - Parameter bring: makes an artifact available, maybe at a location, and returns its path.
    func formula(_ term: Term, at position: SourcePosition, bring: (Topology.Artifact, String?) -> String) -> Formula {
        var formula = Formula(term)
        guard findings.spend(bytes: term.json.utf8.count, at: position) else { return Formula(.null) }
        var waiting = term.unknowns
        while let unknown = waiting.popLast() {
            guard formula.sources[unknown.description] == nil else { continue }
            var source = Formula.Source(hosts: [], key: unknown.description, initial: .null)
            if case .artifact(let node, let name, let location, let remove) = unknown,
                let artifact = hosts.nodes[node]?.artifacts[name]
            {
                source.key = HostRecord.Key.file(bring(artifact, location))
                if remove {
                    findings.warn(position, "\(unknown) is not removed afterwards; let the script remove its copy")
                }
            } else if let found = self.source(of: unknown) {
                source = found
            } else {
                findings.warn(position, "\(unknown) is always empty, because nothing sets it")
            }
            let bytes = 512 + 64 * source.hosts.count + 4 * (source.initial?.json.utf8.count ?? 0)
            guard findings.spend(bytes: bytes, at: position) else { break }
            formula.sources[unknown.description] = source
            waiting += source.initial?.unknowns ?? []
        }
        return formula
    }

    private func source(of unknown: Unknown) -> Formula.Source? {
        let writers = writers[unknown.description] ?? []
        var source = Formula.Source(
            hosts: Set(writers.compactMap { hosts[$0.node]?.name }).sorted(), key: unknown.description, initial: .null)
        source.isFollowed = writers.count { !$0.isOfWorkflow } == 1 && writers[0].isStep
        switch unknown {
        case .attribute(let attribute):
            if writers.isEmpty, let fact = platformSource(of: attribute) { return fact }
            if case .relationship = attribute.entity { source.isOfLink = true }
            source.initial = initialValues[attribute] ?? .null
        case .operationOutput(.relationship, _, _, _): source.isOfLink = true
        case .input: return source
        case .operationOutput, .artifact: break
        }
        return writers.isEmpty && source.initial == .null ? nil : source
    }

    private func platformSource(of attribute: AttributeReference) -> Formula.Source? {
        func constant(_ text: String) -> Formula.Source { .init(hosts: [], key: "", initial: .string(text)) }
        let node: String
        switch attribute.entity {
        case .node(let name), .openTarget(let name, _): node = name
        case .relationship(let name): return ["tosca_id", "tosca_name"].contains(attribute.name) ? constant(name) : nil
        }
        guard let host = hosts[node], attribute.name == "state" || initialValues[attribute] == nil else { return nil }
        switch attribute.name {
        case "tosca_name": return constant(node)
        case "tosca_id":
            return host.isContainer ? constant(node) : .init(hosts: [host.name], key: HostRecord.Key.id(node))
        case "state":
            return .init(
                hosts: [host.name], key: HostRecord.Key.state(node),
                initial: .string(host.isContainer ? "started" : "initial"))
        case "private_address", "public_address", "ip_address": return Self.followed(HostRecord.Key.address, of: host)
        case "port":
            let port = attribute.capability.map { host.ports[node]?[$0] } ?? host.firstPort(of: node)
            return port.map { Self.followed(HostRecord.Key.port($0), of: host) }
        default: return nil
        }
    }

    private static func followed(_ key: String, of host: Host) -> Formula.Source {
        var source = Formula.Source(hosts: [host.name], key: key)
        source.isFollowed = true
        return source
    }
}

extension Host {
    func firstPort(of node: String) -> String? {
        component.ports?.first { ports[node]?.values.contains($0.name) == true }?.name
    }
}

import Foundation
import LaunchModel
import TOSCAModel

/// Fills in a host's component from the capabilities of its nodes.
extension Host {
    func describe(_ relationships: [Topology.Relationship], read unknowns: Set<Unknown>, _ findings: Findings) {
        for node in nodes {
            for capability in node.capabilities.sorted(by: { $0.key < $1.key }).map(\.value) {
                let fields = Fields(capability.properties, at: capability.position, findings)
                if capability.type.isA("tosca.capabilities.Scalable") {
                    setCount(fields, findings)
                } else if capability.type.isA("tosca.capabilities.Container") {
                    for name in ["num_cpus", "mem_size"] {
                        reserve(name, fields.value(name, "an amount") { Self.amount(name, $0) })
                    }
                    fields.warnOfRest(Self.unreported)
                } else if capability.type.isA("tosca.capabilities.OperatingSystem") {
                    _ = fields.value("type", "linux") { $0.text.lowercased() == "linux" ? true : nil }
                    fields.warnOfRest(Self.unreported)
                }
            }
            let filter =
                node.openRequirements.filter(\.isPlacement).flatMap(\.filter) + (node.isCompute ? node.filter : [])
            for clause in filter { require(clause, findings) }
        }
        if let beside { component.count = beside.component.count }
        addPorts(read: unknowns, findings)
        addVolumes(relationships, findings)
        if let image = root.image { makeContainer(image, findings) }
    }

    private static let unreported = "not checked, because nodes do not report it; a placement policy can ask for labels"

    private func setCount(_ fields: Fields, _ findings: Findings) {
        let least = fields.integer("min_instances", in: 0...1_000) ?? 1
        let usual = fields.integer("default_instances") ?? max(1, least)
        let most = fields.integer("max_instances") ?? usual
        guard least <= usual, usual <= most else {
            return findings.refuse(
                fields.position,
                "min_instances \(least), default_instances \(usual) and max_instances \(most) must not decrease")
        }
        if least == 0 {
            findings.warn(fields.position, "min_instances counts as 1: a component has at least one instance")
        }
        guard most > 1 else { return }
        if beside != nil || (bounds != 1...1 && (bounds, component.count) != (max(1, least)...most, usual)) {
            findings.refuse(fields.position, "all nodes of a host scale together; give the counts on the host alone")
        }
        (bounds, component.count) = (max(1, least)...most, usual)
    }

    /// Returns millicores or bytes.
    private static func amount(_ property: String, _ term: Term) -> Int64? {
        property == "num_cpus" ? Double(term.text)?.whole(times: 1_000) : ScalarUnit.size.amount(of: term.text)?.whole()
    }

    private func reserve(_ property: String, _ amount: Int64?) {
        let field = property == "num_cpus" ? \Resources.millicores : \Resources.memoryBytes
        component.requirements.resources[keyPath: field] = max(
            component.requirements.resources[keyPath: field], amount ?? 0)
    }

    /// A host is a share of a machine, so it reserves the least that the filter allows.
    private func require(_ clause: FilterClause, _ findings: Findings) {
        let (name, kind) = (clause.property, clause.constraint.kind)
        let fields = Fields([name: clause.constraint.operand], at: clause.constraint.position, findings)
        if name == "type", kind == .equal {
            _ = fields.value(name, "linux") { $0.text.lowercased() == "linux" ? true : nil }
        } else if name == "num_cpus" || name == "mem_size" {
            guard kind != .lessThan, kind != .lessOrEqual else { return }
            let least = fields.value(name, "an amount") { ([$0] + $0.parts).compactMap { Self.amount(name, $0) }.min() }
            let more: Int64 = kind != .greaterThan ? 0 : name == "num_cpus" ? 1_000 : 1
            reserve(name, least.map { min($0, .max - more) + more })
        }
        fields.warnOfRest(Self.unreported)
    }

    private func addPorts(read unknowns: Set<Unknown>, _ findings: Findings) {
        var found: [(node: String, capability: String, number: Int?)] = []
        for node in nodes {
            let endpoints = node.capabilities.filter { $0.value.type.isA("tosca.capabilities.Endpoint") }
            func rank(_ name: String) -> Int {
                endpoints[name]?.type.isA("tosca.capabilities.Endpoint.Admin") == true ? 1 : 0
            }
            for (name, capability) in endpoints.sorted(by: { (rank($0.key), $0.key) < (rank($1.key), $1.key) }) {
                var properties = capability.properties
                // A Database has its port as a property of the node.
                if properties["port"] == nil, rank(name) == 0, let own = node.properties["port"], own.unknowns.isEmpty {
                    properties["port"] = own
                }
                let number = Fields(properties, at: capability.position, findings).integer("port", in: 1...65_535)
                if properties["ports"] != nil {
                    findings.warn(capability.position, "ports are not reserved; declare an endpoint for each")
                }
                let isRead = unknowns.contains(
                    .attribute(.init(entity: .node(node.name), capability: name, name: "port")))
                // Every Compute and WebServer has an endpoint for its administration, which few of them open.
                if rank(name) == 0 || isRead || (number != nil && !node.isCompute) {
                    found.append((node.name, name, number))
                }
            }
        }
        let labels = Labels.distinct(found.map { "\($0.node)-\($0.capability)" })
        for (node, capability, number) in found {
            // An application and its web server may name the same port.
            let shared = component.ports?.first { number != nil && $0.number == number }
            let port = shared ?? PortSpecification(name: labels["\(node)-\(capability)"] ?? "", number: number)
            if shared == nil { component.ports = (component.ports ?? []) + [port] }
            ports[node, default: [:]][capability] = port.name
        }
    }

    private func addVolumes(_ relationships: [Topology.Relationship], _ findings: Findings) {
        let volumes = nodes.filter(\.isVolume)
        let labels = Labels.distinct(volumes.map(\.name))
        for node in volumes {
            guard let attachment = relationships.first(where: { $0.target == node.name && $0.isAttachment }),
                let name = labels[node.name]
            else { continue }
            let own = Fields(node.properties.filter { $0.key != "name" }, at: node.position, findings)
            if own.text("snapshot_id")?.isEmpty == false {
                findings.refuse(
                    node.position, "snapshot_id: a volume starts empty; remove it, and let a script fill the volume")
            }
            let fields = Fields(attachment.properties, at: attachment.position, findings)
            let location = fields.text("location")
            for each in [own, fields] {
                each.warnOfRest("without effect, because a volume is a directory on its node's disk")
            }
            component.volumes =
                (component.volumes ?? []) + [VolumeSpecification(name: name, path: isContainer ? location : nil)]
            mounts[name] = location.map { $0.hasSuffix("/") ? String($0.dropLast()) : $0 }
        }
    }

    private func makeContainer(_ image: Topology.Artifact, _ findings: Findings) {
        let registry = (image.repository?.components(separatedBy: "://").last ?? "").split(separator: "/")
        let isHub = registry.first?.hasSuffix("hub.docker.com") == true
        component.kind = .container
        component.container = ContainerSpecification(
            image: ((isHub ? [] : registry) + [image.file[...]]).joined(separator: "/"))
        let fields = Fields(root.properties, at: root.position, findings)
        let words = fields.texts("command") ?? []
        (component.command, component.arguments) = (words.first ?? "", Array(words.dropFirst()))
        component.environment = fields.map("environment") ?? [:]
        fields.warnOfRest("not passed on; a container takes only the properties command and environment")
        for operation in root.operations where operation.implementation.file == image.file {
            let inputs = Fields(operation.inputs, at: operation.implementation.position, findings)
            for name in operation.inputs.keys {
                component.environment[name] = inputs.value(name, "a value") { $0.text }
            }
        }
        for artifact in root.artifacts.values where artifact.file != image.file {
            findings.refuse(artifact.position, "a container has one artifact, its image; put \(artifact.file) into it")
        }
    }
}

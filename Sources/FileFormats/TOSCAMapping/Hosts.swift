import LaunchModel
import TOSCAModel

/// The nodes that become one component.
final class Host {
    /// The node that gives the name: the bottom of a chain of HostedOn, or a container application.
    let root: Topology.Node
    var nodes: [Topology.Node] = []
    var component: ComponentSpecification
    /// The bounds of the capability `scalable`.
    var bounds = 1...1
    /// For a container that shares its machine: the host of the other nodes.
    var beside: Host?
    var mounts: [String: String] = [:]
    /// The ports' names, by node and capability.
    var ports: [String: [String: String]] = [:]

    init(_ root: Topology.Node, name: String) {
        self.root = root
        component = ComponentSpecification(name: name, command: "")
    }

    var name: String { component.name }
    var isContainer: Bool { root.image != nil }
}

/// Divides the nodes of a topology among components.
struct Hosts {
    private(set) var all: [Host] = []
    private var byNode: [String: Host] = [:]
    let nodes: [String: Topology.Node]
    /// The node that hosts each node. For block storage it is the node that it is attached to.
    private(set) var carriers: [String: String] = [:]

    subscript(node: String) -> Host? { byNode[node] }

    init(_ topology: Topology, _ findings: Findings) {
        nodes = Dictionary(topology.nodes.map { ($0.name, $0) }) { first, _ in first }
        for node in topology.nodes { Self.judge(node, findings) }
        for relationship in topology.relationships { addCarrier(relationship, findings) }
        let stacks = Dictionary(grouping: topology.nodes) { chain(from: $0.name).last ?? $0.name }
        let labels = Labels.distinct(stacks.keys + topology.nodes.filter { $0.image != nil }.map(\.name))
        let busy = Set(topology.relationships.filter { !$0.operations.isEmpty }.flatMap { [$0.source, $0.target] })
        for bottom in topology.nodes {
            guard let stack = stacks[bottom.name] else { continue }
            if bottom.isVolume {
                findings.refuse(bottom.position, "a volume needs a host; attach \(bottom.name) by local_storage")
            }
            let containers = stack.filter { $0.image != nil }
            // A lone container needs no runner beside it, and takes over the size and count of its machine.
            let isLone =
                containers.count == 1 && stack.allSatisfy { $0.image != nil || ($0.isIdle && !busy.contains($0.name)) }
            let main = isLone ? containers[0] : bottom
            let made = ([main] + containers.filter { $0.name != main.name }).map {
                Host($0, name: labels[$0.name] ?? $0.name)
            }
            for host in made.dropFirst() { host.beside = made[0] }
            for node in stack {
                let owner = node.isVolume ? carriers[node.name] : node.name
                let host = made.first { $0.root.name == owner } ?? made[0]
                host.nodes.append(node)
                byNode[node.name] = host
            }
            all += made
        }
        let unknowns = topology.unknowns
        for host in all { host.describe(topology.relationships, read: unknowns, findings) }
    }

    /// Returns the node, followed by the chain of nodes that host it. It stops before a node would repeat; `StepOrder`
    /// reports that cycle.
    func chain(from node: String) -> [String] {
        var seen: Set<String> = []
        return Array(sequence(first: node) { carriers[$0] }.prefix { seen.insert($0).inserted })
    }

    private mutating func addCarrier(_ relationship: Topology.Relationship, _ findings: Findings) {
        let isAttachment = nodes[relationship.target]?.isVolume == true && relationship.isAttachment
        guard isAttachment || relationship.isHosting else { return }
        let (load, carrier) =
            isAttachment ? (relationship.target, relationship.source) : (relationship.source, relationship.target)
        if let other = carriers[load], other != carrier || isAttachment {
            let text =
                isAttachment
                ? "\(load) is attached to \(other) already; a volume is local to one host, so declare another"
                : "\(load) is hosted on \(other) already; keep one host"
            return findings.refuse(relationship.position, text)
        }
        if !isAttachment, nodes[carrier]?.image != nil {
            findings.refuse(
                relationship.position, "the container \(carrier) cannot host \(load); put it into the image")
        }
        carriers[load] = carrier
    }

    private static func judge(_ node: Topology.Node, _ findings: Findings) {
        let cloudTypes = ["network.Network", "network.Port", "Storage.ObjectStorage", "LoadBalancer"]
        if node.directives.contains(where: { $0.hasPrefix("substitut") }) {
            findings.refuse(
                node.position, "\(node.name) has no substitute; import a template that substitutes \(node.type.name)")
        } else if !node.isCompute, !node.filter.isEmpty || node.directives.contains(where: { $0.hasPrefix("select") }) {
            findings.refuse(node.position, "only a Compute node can be selected; define \(node.name) in the template")
        } else if node.operations.isEmpty, cloudTypes.contains(where: { node.type.isA("tosca.nodes.\($0)") }) {
            findings.refuse(
                node.position,
                "gulp provides no \(node.type.name); give \(node.name) scripts that make it, or remove it")
        } else if node.isIdle, !node.isCompute, !node.isVolume, !node.type.isA("tosca.nodes.Container.Runtime") {
            findings.warn(node.position, "\(node.name) has no operations, so nothing is installed for it")
        }
        for open in node.openRequirements where open.leadsOutward || !open.isPlacement {
            let reason =
                open.leadsOutward
                ? "leads to an outer template; launch that one"
                : "selects a node outside the template, which only a Compute host can be; name a node"
            findings.refuse(open.position, "\(node.name).\(open.name) \(reason)")
        }
    }
}

extension Topology {
    var allOperations: [Operation] { nodes.flatMap(\.operations) + relationships.flatMap(\.operations) }

    /// Everything that is read at run time.
    var unknowns: Set<Unknown> {
        let terms = allOperations.flatMap(\.inputs.values) + outputs.map(\.value) + Array(initialValues.values)
        return Set(terms.flatMap(\.unknowns))
    }
}

extension Topology.Node {
    var isCompute: Bool { type.isA("tosca.nodes.Compute") || type.isA("tosca.nodes.Abstract.Compute") }
    var isVolume: Bool { type.isA("tosca.nodes.Storage.BlockStorage") }
    var isIdle: Bool { operations.isEmpty && artifacts.isEmpty }

    /// The image, if the node is a container.
    var image: Topology.Artifact? {
        guard type.isA("tosca.nodes.Container.Application") else { return nil }
        let all = artifacts.sorted { $0.key < $1.key }.map(\.value) + operations.map(\.implementation)
        return all.first { $0.isImage && !$0.type.isA("tosca.artifacts.Deployment.Image.VM") }
    }
}

extension Topology.Artifact {
    var isImage: Bool { type.isA("tosca.artifacts.Deployment.Image") || type.name.hasSuffix("Docker") }
}

extension Topology.Relationship {
    var isHosting: Bool { type.isA("tosca.relationships.HostedOn") || requirement == "host" }
    var isAttachment: Bool { type.isA("tosca.relationships.AttachesTo") || requirement == "storage" }
}

extension Topology.OpenRequirement {
    var isPlacement: Bool {
        let isSoftware =
            nodeType?.isA("tosca.nodes.SoftwareComponent") == true
            && nodeType?.isA("tosca.nodes.Container.Runtime") != true
        return (name == "host" || relationshipType.isA("tosca.relationships.HostedOn")) && !isSoftware
    }
}

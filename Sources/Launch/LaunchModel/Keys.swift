/// The store's keys for everything about a launch.
public enum Keys {
    /// The prefix of all keys.
    public static let root = "/megam/"
    /// The name of the engines' election; its keys are `/megam/engine/leader/LEASE`.
    public static let engineElection = "/megam/engine/leader"
    /// ``EngineStatus``, by the engine that leads.
    public static let engineStatus = "/megam/engine/status"
    /// ``ClusterIdentity``, written once, by the first agent that registers.
    public static let cluster = "/megam/cluster"

    /// Prefix of all nodes' records.
    public static let nodes = "/megam/nodes/"
    /// ``NodeRecord``: stays when the node is lost.
    public static func node(_ node: String) -> String { "\(nodes)\(node)" }

    /// Prefix of all agents.
    public static let agents = "/megam/agents/"
    /// Prefix of what concerns one agent: the one range that it watches.
    public static func agent(_ node: String) -> String { "\(agents)\(node)/" }
    /// ``NodePresence``, under the agent's lease.
    public static func alive(_ node: String) -> String { "\(agent(node))alive" }
    /// Prefix of a node's assignments.
    public static func assignments(_ node: String) -> String { "\(agent(node))assignments/" }
    /// ``Assignment``.
    public static func assignment(_ node: String, _ instance: InstanceID) -> String {
        "\(assignments(node))\(instance)"
    }

    /// Prefix of the orders to delete what a node keeps. They outlast the assemblies that they are about.
    public static func deletions(_ node: String) -> String { "\(agent(node))deletions/" }
    /// ``Deletion``.
    public static func deletion(_ node: String, _ subject: Deletion.Subject) -> String {
        "\(deletions(node))\(subject)"
    }
    /// ``NodeRefusal``, under the lease of an agent that does not work for this cluster.
    public static func refusal(_ node: String) -> String { "\(agent(node))refusal" }
    /// ``NodeAdoption``: a person wants that agent to work for this cluster.
    public static func adoption(_ node: String) -> String { "\(agent(node))adoption" }

    /// Prefix of what all nodes keep of instances that they do not have any more.
    public static let kept = "/megam/kept/"
    /// Prefix of what one node keeps.
    public static func kept(_ node: String) -> String { "\(kept)\(node)/" }
    /// ``KeptDirectory``.
    public static func kept(_ node: String, _ directory: KeptDirectory.ID) -> String { "\(kept(node))\(directory)" }

    /// Prefix of all volumes.
    public static let volumes = "/megam/volumes/"
    /// Prefix of one node's volumes.
    public static func volumes(_ node: String) -> String { "\(volumes)\(node)/" }
    /// ``VolumeRecord``.
    public static func volume(_ node: String, _ volume: VolumeRecord.ID) -> String { "\(volumes(node))\(volume)" }

    /// Prefix of the orders to drain nodes.
    public static let drains = "/megam/drains/"
    /// ``Drain``.
    public static func drain(_ node: String) -> String { "\(drains)\(node)" }

    /// Prefix of all requests. They outlast the assemblies that they are about.
    public static let requests = "/megam/requests/"
    /// ``Request``. Its sender chooses a random id.
    public static func request(_ id: String) -> String { "\(requests)\(id)" }

    /// Prefix of the keys that belong to an assembly's components.
    public static func application(_ name: String) -> String { "/app/\(name)/" }
    /// Prefix of the endpoints of an assembly's components.
    public static func bindings(_ name: String) -> String { "\(application(name))bindings/" }
    /// ``Endpoints``.
    public static func binding(_ name: String, _ component: String) -> String { "\(bindings(name))\(component)" }

    /// Prefix of all reports.
    public static let reports = "/megam/reports/"
    /// Prefix of the reports of one agent.
    public static func reports(_ node: String) -> String { "\(reports)\(node)/" }
    /// ``Report``, under the agent's lease unless it is final (``Report/isFinal``).
    public static func report(_ node: String, _ instance: InstanceID) -> String { "\(reports(node))\(instance)" }

    /// Prefix of all assemblies.
    public static let assemblies = "/megam/assemblies/"
    /// Prefix of one assembly.
    public static func assembly(_ name: String) -> String { "\(assemblies)\(name)/" }
    /// ``AssemblySpecification``.
    public static func specification(_ name: String) -> String { "\(assembly(name))spec" }
    /// Prefix of an assembly's revisions.
    public static func revisions(_ name: String) -> String { "\(assembly(name))revisions/" }
    /// ``AssemblySpecification``: one revision, whole.
    public static func revision(_ name: String, _ number: Int) -> String { "\(revisions(name))\(number)" }
    /// Prefix of the files that an assembly's revisions were read from. Engines and agents ignore these keys.
    public static func sources(_ name: String) -> String { "\(assembly(name))sources/" }
    /// The file of one revision, as its author wrote it. A revision without this key may share an earlier one's.
    public static func source(_ name: String, _ number: Int) -> String { "\(sources(name))\(number)" }
    /// ``Ownership``.
    public static func organisation(_ name: String) -> String { "\(assembly(name))organisation" }
    /// ``Steering``.
    public static func steering(_ name: String) -> String { "\(assembly(name))steering" }
    /// ``Wanted``.
    public static func wanted(_ name: String) -> String { "\(assembly(name))wanted" }
    /// ``AssemblyRecord``.
    public static func state(_ name: String) -> String { "\(assembly(name))state" }
    /// Prefix of an assembly's events.
    public static func events(_ name: String) -> String { "\(assembly(name))events/" }
    /// ``AssemblyEvent``.
    public static func event(_ name: String, _ sequence: Int) -> String {
        let digits = String(sequence)
        return events(name) + String(repeating: "0", count: max(0, 10 - digits.count)) + digits
    }
}

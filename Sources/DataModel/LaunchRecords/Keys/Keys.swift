/// The store's keys for everything about a launch. `KeyKind` declares those under ``root``.
public enum Keys {
    /// The prefix of all keys.
    public static let root = "/megam/"
    /// The name of the engines' election; its keys are `/megam/engine/leader/LEASE`.
    public static let engineElection = String(KeyKind.engineCandidate.key().dropLast())
    /// ``EngineStatus``, by the engine that leads.
    public static let engineStatus = KeyKind.engineStatus.key()
    /// ``ClusterIdentity``, written once, by the first agent that registers.
    public static let cluster = KeyKind.cluster.key()

    /// Prefix of all nodes' records.
    public static let nodes = KeyKind.node.key()
    /// ``NodeRecord``: stays when the node is lost.
    public static func node(_ node: String) -> String { KeyKind.node.key(node) }

    /// Prefix of all agents.
    public static let agents = KeyKind.alive.key()
    /// Prefix of the keys for one agent. It is the only range that the agent watches.
    public static func agent(_ node: String) -> String { "\(agents)\(node)/" }
    /// ``NodePresence``, under the agent's lease.
    public static func alive(_ node: String) -> String { KeyKind.alive.key(node) }
    /// Prefix of a node's assignments.
    public static func assignments(_ node: String) -> String { KeyKind.assignment.key(node) }
    /// ``Assignment``.
    public static func assignment(_ node: String, _ instance: InstanceID) -> String {
        KeyKind.assignment.key(node, "\(instance)")
    }

    /// Prefix of the orders to delete what a node keeps. They outlast the assemblies that they are about.
    public static func deletions(_ node: String) -> String { KeyKind.deletion.key(node) }
    /// ``Deletion``.
    public static func deletion(_ node: String, _ subject: Deletion.Subject) -> String {
        KeyKind.deletion.key(node, "\(subject)")
    }
    /// ``NodeRefusal``, under the lease of an agent that does not work for this cluster.
    public static func refusal(_ node: String) -> String { KeyKind.refusal.key(node) }
    /// ``NodeAdoption``: a person wants that agent to work for this cluster.
    public static func adoption(_ node: String) -> String { KeyKind.adoption.key(node) }

    /// Prefix of what all nodes keep of instances that they do not have any more.
    public static let kept = KeyKind.kept.key()
    /// Prefix of what one node keeps.
    public static func kept(_ node: String) -> String { KeyKind.kept.key(node) }
    /// ``KeptDirectory``.
    public static func kept(_ node: String, _ directory: KeptDirectory.ID) -> String {
        KeyKind.kept.key(node, "\(directory)")
    }

    /// Prefix of all volumes.
    public static let volumes = KeyKind.volume.key()
    /// Prefix of one node's volumes.
    public static func volumes(_ node: String) -> String { KeyKind.volume.key(node) }
    /// ``VolumeRecord``.
    public static func volume(_ node: String, _ volume: VolumeRecord.ID) -> String {
        KeyKind.volume.key(node, "\(volume)")
    }

    /// Prefix of the orders to drain nodes.
    public static let drains = KeyKind.drain.key()
    /// ``Drain``.
    public static func drain(_ node: String) -> String { KeyKind.drain.key(node) }

    /// Prefix of all requests. They outlast the assemblies that they are about.
    public static let requests = KeyKind.request.key()
    /// ``Request``. Its sender chooses a random id.
    public static func request(_ id: String) -> String { KeyKind.request.key(id) }

    /// Prefix of the keys that belong to an assembly's components.
    public static func application(_ name: String) -> String { "/app/\(name)/" }
    /// Prefix of the endpoints of an assembly's components.
    public static func bindings(_ name: String) -> String { "\(application(name))bindings/" }
    /// ``Endpoints``.
    public static func binding(_ name: String, _ component: String) -> String { "\(bindings(name))\(component)" }

    /// Prefix of all reports.
    public static let reports = KeyKind.report.key()
    /// Prefix of the reports of one agent.
    public static func reports(_ node: String) -> String { KeyKind.report.key(node) }
    /// ``Report``, under the agent's lease unless it is final (``Report/isFinal``).
    public static func report(_ node: String, _ instance: InstanceID) -> String {
        KeyKind.report.key(node, "\(instance)")
    }

    /// Prefix of all assemblies.
    public static let assemblies = KeyKind.specification.key()
    /// Prefix of one assembly.
    public static func assembly(_ name: String) -> String { "\(assemblies)\(name)/" }
    /// ``AssemblySpecification``.
    public static func specification(_ name: String) -> String { KeyKind.specification.key(name) }
    /// Prefix of an assembly's revisions.
    public static func revisions(_ name: String) -> String { KeyKind.revision.key(name) }
    /// ``AssemblySpecification``: one revision, whole.
    public static func revision(_ name: String, _ number: Int) -> String { KeyKind.revision.key(name, "\(number)") }
    /// Prefix of the files that an assembly's revisions were read from. Engines and agents ignore these keys.
    public static func sources(_ name: String) -> String { KeyKind.source.key(name) }
    /// The file of one revision, as its author wrote it. A revision without this key may share an earlier one's.
    public static func source(_ name: String, _ number: Int) -> String { KeyKind.source.key(name, "\(number)") }
    /// ``Ownership``.
    public static func organisation(_ name: String) -> String { KeyKind.ownership.key(name) }
    /// ``Steering``.
    public static func steering(_ name: String) -> String { KeyKind.steering.key(name) }
    /// ``Wanted``.
    public static func wanted(_ name: String) -> String { KeyKind.wanted.key(name) }
    /// ``AssemblyRecord``.
    public static func state(_ name: String) -> String { KeyKind.state.key(name) }
    /// Prefix of an assembly's events.
    public static func events(_ name: String) -> String { KeyKind.event.key(name) }
    /// ``AssemblyEvent``.
    public static func event(_ name: String, _ sequence: Int) -> String {
        let digits = String(sequence)
        return events(name) + String(repeating: "0", count: max(0, 10 - digits.count)) + digits
    }
    /// `FormerSecrets`, which are deleted with the assembly.
    public static func formerSecrets(_ name: String) -> String { KeyKind.formerSecrets.key(name) }

    /// Prefix of the records of all secrets.
    public static let secretRecords = KeyKind.secret.key()
    /// Prefix of an assembly's `SecretRecord`s.
    public static func secretRecords(_ assembly: String) -> String { KeyKind.secret.key(assembly) }

    /// Prefix of all ``FormerAssignment``s.
    public static let formerAssignments = KeyKind.formerAssignment.key()

    /// The ``NetworkSettings``.
    public static let network = KeyKind.network.key()

    /// Prefix of the subnets of all nodes. It lies within ``names``.
    package static let subnets = KeyKind.subnet.key()
    /// ``ContainerSubnet``.
    package static func subnet(of node: String) -> String { KeyKind.subnet.key(node) }

    /// Prefix of the names of all assemblies that have `names: true`.
    public static let names = KeyKind.names.key()
    /// ``NameRecord``.
    public static func names(_ assembly: String) -> String { KeyKind.names.key(assembly) }

    /// Prefix of the rules of all organisations.
    public static let organisations = KeyKind.rules.key()
    /// `OrganisationRules`.
    public static func rules(of organisation: String) -> String { KeyKind.rules.key(organisation) }
    /// Prefix of the registry logins of all organisations.
    public static let registries = KeyKind.registries.key()
    /// `RegistryLogins`.
    public static func registries(of organisation: String) -> String { KeyKind.registries.key(organisation) }

    /// Prefix of all assemblies' routes.
    public static let routes = KeyKind.routes.key()
    /// ``PublishedRoutes``, by the leading engine.
    public static func routes(_ assembly: String) -> String { KeyKind.routes.key(assembly) }
    /// Prefix of the ingress nodes' reports.
    public static let doors = KeyKind.door.key()
    /// ``IngressStatus``, under the lease of the ingress node's agent.
    public static func door(_ node: String) -> String { KeyKind.door.key(node) }
    /// Prefix of one ingress node's certificates. It is under that node's own prefix, so no other worker can read or open them.
    public static func doorCertificates(_ node: String) -> String { KeyKind.doorCertificate.key(node) }
    /// ``IngressCertificate``.
    public static func doorCertificate(_ node: String, _ host: String) -> String {
        KeyKind.doorCertificate.key(node, host)
    }
    /// ``RollingMaintenance``.
    package static let rollout = KeyKind.rollout.key()
    /// ``OldestRelease``; absent while every release can open the gateways' database.
    package static let oldestRelease = KeyKind.oldestRelease.key()
    /// Prefix of the ``BuilderImage``s.
    package static let builders = KeyKind.builder.key()
    /// ``BuilderImage``.
    package static func builder(of architecture: String) -> String { KeyKind.builder.key(architecture) }
    /// ``MaintenanceOrder``.
    package static func maintenance(_ node: String) -> String { KeyKind.maintenance.key(node) }
    /// ``IngressChallenge``; absent until an admin has set up ACME.
    public static func doorChallenge(_ node: String) -> String { KeyKind.doorChallenge.key(node) }
}

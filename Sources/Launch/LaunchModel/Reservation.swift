/// The claim of some instances to a machine of their own. It is written `ASSEMBLY.MACHINE.INDEX`.
///
/// The instances of one index share the machine if their components have the same ``Requirements/machine``. The
/// machine's node has the claim as a label, and takes no other instance.
public struct Reservation: Hashable, Sendable, Comparable, Codable, CustomStringConvertible {
    /// The label of a reserved node.
    public static let label = "megam.reserved-for"

    /// The machine's name stands in the place of a component's.
    private let id: InstanceID

    /// Returns nil if the component shares a machine with others.
    public init?(of instance: InstanceID, _ component: ComponentSpecification) {
        guard let machine = component.requirements.machine else { return nil }
        id = InstanceID(assembly: instance.assembly, component: machine, index: instance.index)
    }

    /// Reads the value of the label.
    public init?(_ text: String) {
        guard let id = InstanceID(text) else { return nil }
        self.id = id
    }

    public init(from decoder: any Decoder) throws { id = try InstanceID(from: decoder) }
    public func encode(to encoder: any Encoder) throws { try id.encode(to: encoder) }

    public var assembly: String { id.assembly }
    public var description: String { id.description }

    public static func < (a: Self, b: Self) -> Bool { a.id < b.id }
}

extension NodeRecord {
    /// The label that names the pool of a machine that the engine has made.
    public static let poolLabel = "megam.pool"

    /// The instances that alone may use this node; nil for a shared node.
    public var reservation: Reservation? { labels[Reservation.label].flatMap(Reservation.init) }
}

extension AssemblySpecification {
    /// Gives each component a machine of its own, unless it names one. Components that a policy keeps on one node share it.
    ///
    /// - Parameter earlier: the revision that this one replaces. Its components keep their machines.
    public mutating func reserveMachines(after earlier: AssemblySpecification? = nil) {
        hasOwnMachines = true
        var groups = Dictionary(components.map { ($0.name, $0.name) }) { first, _ in first }
        for policy in policies ?? [] where policy.place?.kind == .together && policy.place?.by == "node" {
            let joined = Set(policy.components.compactMap { groups[$0] })
            guard let first = joined.min() else { continue }
            groups = groups.mapValues { joined.contains($0) ? first : $0 }
        }
        var machines: [String: String] = [:]
        for component in (earlier?.components ?? []) + components {
            guard let group = groups[component.name], let machine = component.requirements.machine else { continue }
            machines[group] = machine
        }
        for (index, component) in components.enumerated() where component.requirements.machine == nil {
            components[index].requirements.machine = groups[component.name].map { machines[$0] ?? $0 }
        }
    }
}

extension Reservation {
    /// Returns nil if the component shares a machine with others.
    public init?(of instance: InstanceID, _ component: ComponentSpecification) {
        guard let machine = component.requirements.machine else { return nil }
        self.init(assembly: instance.assembly, machine: machine, index: instance.index)
    }
}

extension AssemblySpecification {
    /// Gives each component a machine of its own, unless it names one. Components that a policy or a network keeps on
    /// one node share it.
    ///
    /// - Parameter earlier: the revision that this one replaces. Its components keep their machines.
    public mutating func reserveMachines(after earlier: AssemblySpecification? = nil) {
        hasOwnMachines = true
        var groups = Dictionary(components.map { ($0.name, $0.name) }) { first, _ in first }
        let together = (policies ?? []).filter { $0.place?.kind == .together && $0.place?.by == "node" }
        let networks = components.compactMap { one in one.container?.networkOwner.map { [$0, one.name] } }
        for names in together.map(\.components) + networks {
            let joined = Set(names.compactMap { groups[$0] })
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

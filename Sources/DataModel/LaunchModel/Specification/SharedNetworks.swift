/// A *sharer* runs in the network of another component's container, its *owner*. Each instance joins the owner's instance
/// of the same index.
extension ContainerSpecification {
    private static let ownerPrefix = "component:"

    /// Whether the engine connects this container itself to its bridge.
    public var hasOwnBridge: Bool { network == .bridge && networkOwner == nil && hasNoNetwork != true }

    /// The field `network` as a file has it.
    public var writtenNetwork: String {
        networkOwner.map { Self.ownerPrefix + $0 } ?? (hasNoNetwork == true ? "none" : network.rawValue)
    }

    /// Takes the field `network` of a file. Returns false if the text means nothing.
    public mutating func setNetwork(written text: String) -> Bool {
        hasNoNetwork = text == "none" ? true : nil
        networkOwner = text.hasPrefix(Self.ownerPrefix) ? String(text.dropFirst(Self.ownerPrefix.count)) : nil
        guard let kind = hasNoNetwork == nil && networkOwner == nil ? Network(rawValue: text) : .bridge else {
            return false
        }
        network = kind
        return true
    }
}

extension InstanceID {
    /// Returns the instance of the same index in another component.
    public func sibling(in component: String) -> InstanceID {
        InstanceID(assembly: assembly, component: component, index: index)
    }
}

extension ComponentSpecification {
    /// The components that start before this one and end after it: its prerequisites, and the owner of its network.
    public var predecessors: [String] {
        let awaited = prerequisites
        guard let owner = container?.networkOwner, !awaited.contains(owner) else { return awaited }
        return awaited + [owner]
    }

    /// Refuses the fields that need a network of the container's own.
    func checkNetwork() throws(SpecificationComplaint) {
        guard let container, container.networkOwner != nil || container.hasNoNetwork == true else { return }
        // The permissions and the isolation rules treat such a container as one on a bridge.
        try require(
            container.network == .bridge && (container.networkOwner == nil || container.hasNoNetwork != true),
            "network", "has two values; launch with megam")
        if let text = container.networkOwner.flatMap(Names.complaint(about:)) { try require(false, "network", text) }
        let fix =
            container.networkOwner.map { "belongs to \($0), whose network this container shares; move it there" }
            ?? "does not go with a container that has no network; remove one"
        try require(ports == nil, "ports", fix)
        try require(container.exposedPorts == nil && container.portsForRoutes == nil, "expose", fix)
        try require(routes == nil, "routes", fix)
        for (field, check) in [("health", health), ("primary", primary?.check)] {
            try require(
                check == nil || check?.kind == .command, field,
                "the node reaches no port of this container; check by `command`")
        }
        guard container.networkOwner != nil, let options = container.options else { return }
        try require(options.hostname == nil, "options.hostname", fix)
        try require(options.extraHosts == nil, "options.extra-hosts", fix)
        try require(options.dns == nil, "options.dns", fix)
        try require(options.dnsSearch == nil, "options.dns-search", fix)
        try require(options.dnsOpt == nil, "options.dns-opt", fix)
    }
}

extension AssemblySpecification {
    /// Returns the components in one network with this one, itself included and the owner first; none if it shares nothing.
    public func networkGroup(of component: ComponentSpecification) -> [ComponentSpecification] {
        guard let container = component.container else { return [] }
        let name = container.networkOwner ?? component.name
        let sharers = components.filter { $0.container?.networkOwner == name }
        guard !sharers.isEmpty, let owner = self.component(name) else { return [] }
        return [owner] + sharers
    }

    func checkSharedNetworks() throws(SpecificationComplaint) {
        for sharer in components {
            guard let name = sharer.container?.networkOwner else { continue }
            guard let owner = component(name), name != sharer.name else {
                throw SpecificationComplaint(
                    component: sharer.name, field: "network", "there is no other component \"\(name)\"; name one")
            }
            try check(sharer, joining: owner)
            for policy in policies ?? [] {
                let named = [name, sharer.name].filter(policy.components.contains)
                guard policy.scale != nil ? !named.isEmpty : policy.place?.kind == .apart && named.count == 2 else {
                    continue
                }
                throw SpecificationComplaint(
                    field: "policies.\(policy.name).components",
                    "\(sharer.name) shares the network of \(name), so `\(policy.kindName)` cannot apply; "
                        + "remove \(named[named.count - 1]) here")
            }
        }
    }

    private func check(_ sharer: ComponentSpecification, joining owner: ComponentSpecification)
        throws(SpecificationComplaint)
    {
        let name = owner.name
        if let next = owner.container?.networkOwner {
            let fix = next == sharer.name ? "give one of them a network of its own" : "name \(next) here"
            try sharer.require(false, "network", "\(name) shares the network of \(next) itself; \(fix)")
        }
        try sharer.require(
            owner.container?.hasOwnBridge == true, "network",
            "\(name) is no container on a bridge; put it on one, or give both the host's network")
        try sharer.require(
            owner.isJob != true && owner.schedule == nil, "network",
            "\(name) is a job, and its network ends with it; name a component that keeps running")
        try sharer.require(
            sharer.count <= owner.count, "network",
            "each instance needs its own instance of \(name), which has \(owner.count); give both the same count")
        try sharer.require(
            sharer.requirements.machine == owner.requirements.machine, "network",
            "it must run on the machine of \(name); give both the same `requirements.machine`")
        for member in [owner, sharer] {
            let reason = "\(sharer.name) shares the network of \(name), so the old run stops first; remove it"
            try member.require(member.update?.order != .startFirst, "update.order", reason)
            try member.require(member.update?.maxUnavailable != 0, "update.max-unavailable", reason)
        }
    }
}

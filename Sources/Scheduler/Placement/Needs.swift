import LaunchModel

/// The demands on a node of the instances that go there together.
struct Needs {
    private(set) var resources = Resources()
    private(set) var ports: [Int] = []
    private var tcpPorts: [Int] = []
    private var zones: [String] = []
    private var labels: [(key: String, value: String)] = []
    private var users: [String] = []
    private var needsContainerEngine = false
    private var architectures: [String] = []
    private var hasNames = false
    private var limitsProcess = false
    private let isOfCopy: Bool

    init(_ components: [ComponentSpecification], isOfCopy: Bool = false) {
        self.isOfCopy = isOfCopy
        for component in components {
            resources.add(component.requirements.resources, 1)
            ports += component.fixedPorts
            tcpPorts += component.ports?.filter { $0.isUDP != true }.compactMap(\.number) ?? []
            labels += component.requirements.labels.sorted { $0.key < $1.key }
            if let zone = component.requirements.zone { zones.append(zone) }
            hasNames = hasNames || component.hasNames == true
            limitsProcess = limitsProcess || component.processLimits != nil
            if let architecture = component.container?.imageBuild?.architecture { architectures.append(architecture) }
            // A container's user is the container engine's business.
            if component.kind == .container {
                needsContainerEngine = true
            } else if let user = component.user {
                users.append(user)
            }
        }
    }

    /// Returns the first demand that a node does not meet, apart from the ports of other instances.
    func obstacle(at node: NodeRecord, used: Resources) -> Obstacle? {
        if isOfCopy, !node.has(Capability.trialWalls) { return .isolatesNoCopies }
        if let zone = zones.first(where: { $0 != node.zone }) { return .zone(zone) }
        if let label = labels.first(where: { node.labels[$0.key] != $0.value }) {
            return .label("\(label.key)=\(label.value)")
        }
        if let only = node.onlyUser, let user = users.first(where: { !only.contains($0) }) { return .user(user) }
        if needsContainerEngine, !node.has(.containers) { return .hasNoContainerEngine }
        if hasNames, !node.has(.servesNames) { return .servesNoNames }
        if limitsProcess, !node.has(.limits) { return .enforcesNoLimits }
        if let own = node.architecture, let other = architectures.first(where: { $0 != own }) {
            return .architecture(needed: other, own: own)
        }
        if let port = node.doorPorts?.first(where: tcpPorts.contains) { return .ingressPort(port) }
        let cores = max(0, node.capacity.millicores)
        let memory = max(0, node.capacity.memoryBytes)
        // An instance that needs no resources fits even on an overcommitted node.
        if resources.millicores > 0, resources.millicores > cores - used.millicores {
            return .cores(free: max(0, cores - used.millicores), of: cores)
        }
        if resources.memoryBytes > 0, resources.memoryBytes > memory - used.memoryBytes {
            return .memory(free: max(0, memory - used.memoryBytes), of: memory)
        }
        return nil
    }
}

extension Resources {
    /// Adds or subtracts `other`. The result stays between zero and the largest number.
    mutating func add(_ other: Resources, _ sign: Int) {
        func sum(_ own: Int64, _ amount: Int64) -> Int64 {
            let (sum, overflow) = own.addingReportingOverflow(max(0, amount) * Int64(sign))
            return overflow ? .max : max(0, sum)
        }
        millicores = sum(millicores, other.millicores)
        memoryBytes = sum(memoryBytes, other.memoryBytes)
    }
}

/// Says which of a component's instances is the primary. The instances choose it themselves, and the engine follows.
public struct PrimaryRule: Record {
    /// Only the primary passes it. Its grace has no meaning.
    public var check: HealthCheck
    /// A command that makes another instance the primary. It runs in the primary, before that is stopped.
    public var handOver: [String]?
    /// The longest wait for the next primary after that.
    public var handOverWithinMilliseconds: Int64 = 60_000
    /// How long a lost node may take to return, before its copies start empty elsewhere.
    public var rebuildAfterMilliseconds: Int64 = 300_000

    /// The check's default interval. Clients wait for it after each failover, so it is shorter than that of `health`.
    public static let usualIntervalMilliseconds: Int64 = 1_000

    public init(_ check: HealthCheck) { self.check = check }
}

extension ComponentSpecification {
    /// The name that leads to the instances that are not the primary; nil without `primary`.
    public var replicasName: String? { primary == nil ? nil : name + "-replicas" }

    /// Whether its volumes are copies of the primary's.
    public var hasCopies: Bool { primary != nil && hasVolumes && volumes?.allSatisfy { $0.isCopy == true } == true }

    func checkPrimary() throws(SpecificationComplaint) {
        if let copy = volumes?.first(where: { $0.isCopy == true }) {
            let field = "volumes.\(copy.name).copy"
            try require(primary != nil, field, "needs `primary`, which says whose copy it is")
            try require(hasCopies, field, "an instance leaves all its volumes behind or none; mark the others too")
            try require(!sharesVolumes, field, "does not go with `shared`; remove one")
        }
        guard let primary else { return }
        try require(isJob != true && schedule == nil, "primary", "a job has no primary; remove it")
        try require(
            replicasName.flatMap(Names.complaint(about:)) == nil, "primary",
            "the name \(name)-replicas would pass 63 characters; shorten the component's")
        try check(primary.check, as: "primary")
        try require(
            primary.handOver.map { $0.first?.isEmpty == false && !$0.contains(where: \.hasNul) } ?? true,
            "primary.hand-over", "needs a program to run, without the character NUL")
        try requireDuration(primary.handOverWithinMilliseconds, atLeast: 1_000, "primary.hand-over-within")
        try requireDuration(primary.rebuildAfterMilliseconds, atLeast: 0, "primary.rebuild-after")
    }
}

extension AssemblySpecification {
    /// Notes for each binding of a name such as `db-replicas` whose replicas it means.
    package mutating func resolveReplicaBindings() {
        let owners = replicaOwners
        for (index, component) in components.enumerated() {
            for (place, binding) in (component.binds ?? []).enumerated() {
                components[index].binds?[place].replicasOf = owners[binding.component]
            }
        }
    }

    /// Refuses a name of replicas that a component or an alias has too.
    var replicasComplaint: SpecificationComplaint? {
        let taken = Set(components.flatMap { [$0.name] + ($0.aliases ?? []).map { $0.lowercased() } })
        return replicaOwners.sorted(by: <).first { taken.contains($0.key) }.map { name, owner in
            SpecificationComplaint(
                component: owner, field: "primary", "\(name) names its replicas; rename the component or alias \(name)")
        }
    }

    private var replicaOwners: [String: String] {
        Dictionary(components.compactMap { one in one.replicasName.map { ($0, one.name) } }) { first, _ in first }
    }
}

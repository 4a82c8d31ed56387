/// The most that an organisation's instances may reserve together. A missing field sets no limit.
public struct Quota: Record {
    /// Thousandths of a core.
    public var millicores: Int64?
    public var memoryBytes: Int64?
    public var instances: Int64?
    /// The machines of its own. See ``machineLimit``.
    public var machines: Int64?
    /// The addresses of its routes: each host with a path, and each TCP port.
    public var routes: Int64?

    public init(millicores: Int64? = nil, memoryBytes: Int64? = nil, instances: Int64? = nil, machines: Int64? = nil) {
        self.millicores = millicores
        self.memoryBytes = memoryBytes
        self.instances = instances
        self.machines = machines
    }

    /// A machine has more cores and memory than its instances declare, so a quota on those allows no machine unless it says so.
    public var machineLimit: Int64? { machines ?? (millicores == nil && memoryBytes == nil ? nil : 0) }

    /// Returns why an organisation may not have `more` beside `used`; nil if it may.
    ///
    /// Only an amount that grows is judged, so an organisation above a lowered quota can still replace its runs.
    public func refusal(of more: Usage, beside used: Usage, organisation: String) -> Cause? {
        let total = used + more
        func isPassed(_ limit: Int64, by amount: KeyPath<Usage, Int64>) -> Bool {
            more[keyPath: amount] > 0 && total[keyPath: amount] > limit
        }
        if let limit = instances, isPassed(limit, by: \.instances) {
            return Cause.instanceQuota(
                organisation: organisation, capacity: limit, used: used.instances, needed: more.instances)
        }
        if let limit = millicores, isPassed(limit, by: \.millicores) {
            return Cause.cpuQuota(
                organisation: organisation, capacity: limit, used: used.millicores, needed: more.millicores)
        }
        if let limit = memoryBytes, isPassed(limit, by: \.memoryBytes) {
            return Cause.memoryQuota(
                organisation: organisation, capacity: limit, used: used.memoryBytes, needed: more.memoryBytes)
        }
        if let limit = machineLimit, isPassed(limit, by: \.machines) {
            return Cause.machineQuota(
                organisation: organisation, capacity: limit, used: used.machines, needed: more.machines)
        }
        return nil
    }

    /// Returns why an assembly may not have `wanted` routes; nil if it may.
    ///
    /// - Parameters:
    ///   - claimed: the addresses that it would hold until its update has succeeded. They may fill the quota twice, so
    ///     that routes can replace each other, and updates that never end hoard none.
    ///   - others: the routes of the organisation's other assemblies.
    package func refusal(
        ofRoutes wanted: Int, inPlaceOf present: Int, claiming claimed: Int, beside others: Int, organisation: String
    ) -> Cause? {
        guard let routes else { return nil }
        let grows = wanted > present && others + wanted > routes
        guard grows || claimed > 2 * wanted && (others + claimed + 1) / 2 > routes else { return nil }
        return Cause.routeQuota(
            organisation: organisation, capacity: routes, used: Int64(others + (grows ? present : claimed - wanted)),
            needed: Int64(grows ? wanted - present : wanted))
    }

    /// Returns a cause if the component does not declare a resource that this quota limits.
    public func undeclaredResource(of component: ComponentSpecification, organisation: String) -> Cause? {
        let resources = component.requirements.resources
        let field: String
        if millicores != nil, resources.millicores <= 0 {
            field = "requirements.cores"
        } else if memoryBytes != nil, resources.memoryBytes <= 0 {
            field = "requirements.memory"
        } else {
            return nil
        }
        return Cause.resourceUndeclared(component: component.name, field: field, organisation: organisation)
    }
}

/// The amounts that count against a ``Quota``. They stay between zero and the largest number.
public struct Usage: Record {
    /// Thousandths of a core.
    public var millicores: Int64
    public var memoryBytes: Int64
    public var instances: Int64
    /// The number of different ``Reservation``s.
    public var machines: Int64

    public init(millicores: Int64 = 0, memoryBytes: Int64 = 0, instances: Int64 = 0, machines: Int64 = 0) {
        self.millicores = max(0, millicores)
        self.memoryBytes = max(0, memoryBytes)
        self.instances = max(0, instances)
        self.machines = max(0, machines)
    }

    /// The usage of these instances together.
    public init(of instances: [(InstanceID, ComponentSpecification)]) {
        self = instances.reduce(Usage()) { $0 + Usage(ofInstance: $1.1.requirements.resources) }
        machines = Int64(Set(instances.compactMap(Reservation.init)).count)
    }

    /// The usage of one instance with these requirements, without a machine of its own.
    public init(ofInstance resources: Resources) {
        self.init(millicores: resources.millicores, memoryBytes: resources.memoryBytes, instances: 1)
    }

    public static func + (a: Usage, b: Usage) -> Usage {
        a.combined(with: b) { $0.addingReportingOverflow($1).overflow ? .max : $0 + $1 }
    }

    public static func += (a: inout Usage, b: Usage) { a = a + b }

    /// Returns by how much each amount exceeds that of `other`.
    public func beyond(_ other: Usage) -> Usage { combined(with: other) { max(0, $0) - max(0, $1) } }

    private func combined(with other: Usage, by combine: (Int64, Int64) -> Int64) -> Usage {
        Usage(
            millicores: combine(millicores, other.millicores), memoryBytes: combine(memoryBytes, other.memoryBytes),
            instances: combine(instances, other.instances), machines: combine(machines, other.machines))
    }
}

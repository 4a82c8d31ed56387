import LaunchModel

/// An assembly with its instances.
public struct AssemblyDetail: Codable, Sendable {
    /// An instance on one node. It appears twice while a replacement stands beside it.
    public struct Instance: Codable, Sendable {
        public var instance: InstanceID
        public var node: String?
        /// The store's revision that made the assignment.
        public var token: Int64?
        /// `unplaced`, `lost` (its node is), `assigned` (not reported yet), `unhealthy`, `lingering` (about to
        /// end, and no longer published), or the report's state.
        public var state: String
        /// The assembly's revision that last changed how it runs.
        public var revision: Int?
        /// Whether its health check passes; nil without a check or a verdict.
        public var healthy: Bool?
        /// It passes its component's check `primary`; nil for false.
        public var isPrimary: Bool?
        /// `HOST:PORT` by the port's name.
        public var addresses: [String: String]?
        public var report: Report?
        /// Why it is on its node, or on none. Only a gateway says so.
        public var placement: String?
    }

    public var name: String
    /// nil for `default`.
    public var organisation: String?
    /// The assembly of which it is a trial copy; nil for an ordinary one.
    public var copyOf: String?
    public var launch: Int64
    public var revision: Int
    public var specification: AssemblySpecification
    /// The count of each component that holds now, after scaling.
    public var counts: [String: Int]
    public var wanted: Wanted?
    public var state: AssemblyRecord?
    public var instances: [Instance]
    /// The URLs of its routes; nil without any.
    public var addresses: [String]?
    /// The release that was last seen to run whole; nil before the first.
    public var live: Release?
    /// The outputs of a TOSCA template that are known now.
    public var outputs: [String: String]?
    /// The revision that a plain rollback would restore. Only a gateway says so.
    public var rollbackTo: Int?
    /// An update is under way that can be called off. Only a gateway says so.
    public var canCancel: Bool?

    /// Describes an assembly, without the outputs of its template.
    public init(_ assembly: Assembly, _ inventory: Inventory) {
        name = assembly.name
        organisation = assembly.organisation
        copyOf = assembly.copyOf
        launch = assembly.launch
        revision = assembly.specification.revisionNumber
        specification = assembly.specification
        counts = Dictionary(assembly.steered.components.map { ($0.name, $0.count) }) { first, _ in first }
        wanted = assembly.wanted
        state = assembly.record
        addresses = inventory.addresses(of: assembly.specification)
        live = inventory.liveRelease(of: assembly)
        let slots = Dictionary(grouping: inventory.slots(of: name), by: \.instance)
        instances = Set(slots.keys).union(assembly.steered.instances).sorted().flatMap { instance in
            slots[instance]?.map { Instance($0, inventory) } ?? [Instance(instance: instance, state: "unplaced")]
        }
    }
}

extension AssemblyDetail.Instance {
    fileprivate init(_ slot: Slot, _ inventory: Inventory) {
        let assignment = inventory.assignments[slot]
        instance = slot.instance
        node = slot.node
        let report = inventory.reports[slot]
        self.report = report
        token = assignment?.createRevision ?? report?.token
        revision = (report == nil ? assignment?.value.revision : report?.revision) ?? 1
        state = report?.state.rawValue ?? (inventory.presences[slot.node] != nil ? "assigned" : "lost")
        if assignment?.value.notes?.isExcused == true {
            state = Report.State.completed.rawValue
        } else if assignment?.value.notes?.isWithdrawn == true, report?.state == .running {
            state = "lingering"
        } else if report?.unhealthy != nil {
            (state, healthy) = ("unhealthy", false)
        } else if report?.state == .running, assignment?.value.component.health != nil {
            healthy = true
        }
        isPrimary = report?.state == .running ? report?.isPrimary : nil
        guard let host = inventory.nodes[slot.node]?.value.address else { return }
        // Only other components reach an exposed port.
        addresses = report?.ports?.filter { NetworkPort($0.key) == nil }.mapValues {
            Endpoints.Instance(instance: slot.instance, host: host, port: $0).address
        }
    }
}

extension LaunchStore {
    /// Describes one assembly.
    public func show(_ name: String) async throws -> AssemblyDetail {
        let (assembly, inventory) = try await read(
            name, with: Inventory.ingressRanges + [.prefix(Keys.agents), .prefix(Keys.reports)])
        var detail = AssemblyDetail(assembly, inventory)
        detail.live = try await self.inventory(revisionsFor: [assembly]).liveRelease(of: assembly)
        detail.outputs = try await outputs(of: assembly)
        return detail
    }
}

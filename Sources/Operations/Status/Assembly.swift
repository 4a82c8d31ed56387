import EtcdClient
import LaunchModel

/// The present records of one launch of an assembly, without its revisions and events.
public struct Assembly: Sendable {
    public let name: String
    /// nil for `default`.
    public let organisation: String?
    /// The assembly of which it is a trial copy; nil for an ordinary one.
    public let copyOf: String?
    let stored: Stored<AssemblySpecification>
    public let wanted: Wanted?
    /// nil until an engine has looked at this launch.
    public let record: AssemblyRecord?
    public let steering: Steering?
    /// The specification with the counts that hold now.
    public let steered: AssemblySpecification

    public var specification: AssemblySpecification { stored.value }
    /// The store's revision that created the specification.
    public var launch: Int64 { stored.createRevision }

    /// Returns nil if the inventory has no readable specification of that name.
    public init?(_ name: String, in inventory: Inventory) {
        guard let stored = inventory.specifications[name] else { return nil }
        self.name = name
        self.stored = stored
        organisation = inventory.organisations[name]
        copyOf = inventory.marks[name]?.original
        wanted = inventory.wanted[name]?.value
        record = inventory.states[name].flatMap { $0.value.launch == stored.createRevision ? $0.value : nil }
        steering = inventory.steerings[name].flatMap { $0.value.launch == stored.createRevision ? $0.value : nil }
        var steered = stored.value.steered(by: steering)
        // Anybody can write the key, and the instances are listed one by one.
        for index in steered.components.indices {
            steered.components[index].count = min(
                steered.components[index].count, AssemblySpecification.maximumInstances)
        }
        self.steered = steered
    }

    package static func ranges(_ name: String) -> [KeyRange] {
        [Keys.specification(name), Keys.wanted(name), Keys.state(name), Keys.steering(name), Keys.organisation(name)]
            .map { .key($0) }
    }

    /// Whether an update is under way that is not itself a rollback.
    public var canCancelUpdate: Bool {
        record?.rollout != nil && settledRevision != nil
            && ![.failure, .cancel].contains(specification.revision?.cause)
    }

    var settledRevision: Int? { record?.lastRevisionThatRan }
    var isStopped: Bool { wanted?.state == .stopped }
}

extension AssemblySpecification {
    /// How long to keep watching a launch that runs, because a component may end right after its `ready-after`.
    package var proofMilliseconds: Int64 { min(components.map(\.readyAfterMilliseconds).max() ?? 0, 5_000) }

    /// Returns the policy that chooses a component's count.
    public func scalingPolicy(of component: String) -> Policy? {
        policies?.first { $0.scale != nil && $0.components.first == component }
    }

    /// Returns the component, or throws an error that suggests another name.
    @discardableResult
    public func requireComponent(_ wanted: String) throws(OperationError) -> ComponentSpecification {
        if let component = component(wanted) { return component }
        let names = components.map(\.name)
        throw .missing(
            "\(name) has no component", wanted, as: .component, among: names,
            otherwise: "it has \(names.joined(separator: ", "))")
    }

    /// Whether both want the same, however they came about.
    func hasContent(of other: AssemblySpecification) -> Bool {
        var other = other
        other.revision = revision
        other.givenInputs = givenInputs
        for (index, own) in zip(other.components.indices, components) {
            other.components[index].platformValues = own.platformValues
        }
        return other == self
    }
}

extension LaunchStore {
    /// Reads an assembly, or throws why there is none.
    public func assembly(_ name: String) async throws -> Assembly { try await read(name, with: []).assembly }

    /// Reads an assembly and further ranges as of one revision.
    public func read(_ name: String, with ranges: [KeyRange]) async throws -> (assembly: Assembly, inventory: Inventory)
    {
        let inventory = try await inventory(Assembly.ranges(name) + ranges)
        guard let assembly = Assembly(name, in: inventory) else { throw try await notFound(name) }
        return (assembly, inventory)
    }
}

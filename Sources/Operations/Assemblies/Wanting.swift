import EtcdClient
import LaunchModel
import TOSCALifecycle

/// The result of stop, start and destroy.
public struct WantedChange: Codable, Sendable {
    public var name: String
    /// The store's revision that created the specification.
    public var launch: Int64
    public var wanted: Wanted
    /// The store's revision up to which the assembly's keys were seen.
    public var position: Int64
    /// The assembly's state before the change.
    public var formerState: AssemblyState?
    /// The state that was wanted before the change. The engine may not have reached it yet.
    public var formerWanted: Wanted.State?
    /// nil if this was wanted already.
    public var request: TrackedRequest?
    /// For a destroy: the assembly's volumes. They stay unless `wanted` says otherwise.
    public var volumes: [NodeData]?
}

extension LaunchStore {
    /// Stops an assembly. Its instances keep their assignments to nodes.
    public func stop(_ name: String) async throws -> WantedChange {
        try await changeWanted(newRequest(.stop, name)) { wanted in
            try wanted.refuseDestroyed(name)
            wanted.state = .stopped
        }
    }

    /// Starts an assembly and retries its failed instances.
    ///
    /// - Parameter again: components whose completed instances run once more.
    public func start(_ name: String, again: [String] = []) async throws -> WantedChange {
        if !again.isEmpty {
            let specification = try await assembly(name).specification
            for component in again where try specification.requireComponent(component).count == 0 {
                throw OperationError(
                    .refused, "\(component) is scaled to 0; megam scale \(name) \(component)=1 lets it run",
                    cause: .init(.conflict, .assembly, name))
            }
        }
        return try await changeWanted(newRequest(.start, name)) { wanted in
            try wanted.refuseDestroyed(name)
            wanted.state = .running
            wanted.generation = min(wanted.generation, .max - 1) + 1
            for component in again {
                wanted.again = (wanted.again ?? [:]).merging([component: wanted.generation]) { _, new in new }
            }
        }
    }

    /// Destroys an assembly, and its volumes and its keys under `/app/` if that is asked for.
    ///
    /// A trial copy always loses them, because no later launch could use them.
    ///
    /// - Parameter evenIfUsed: without it, an assembly that others bind is refused.
    public func destroy(_ name: String, withVolumes isAsked: Bool = false, evenIfUsed: Bool = false) async throws
        -> WantedChange
    {
        var withVolumes = isAsked
        if TrialID(ofAssembly: name) != nil, try await inventory([.key(Keys.organisation(name))]).marks[name] != nil {
            withVolumes = true
        }
        let clients = evenIfUsed ? [] : try await clients(of: name)
        guard clients.isEmpty else {
            throw OperationError(
                .refused,
                "\(name) is still used by \(clients.joined(separator: ", ")); remove their `binds` first, or give --even-if-used",
                cause: .init(.inUse, .assembly, name))
        }
        let cluster = try await inventory([.prefix(Keys.volumes)])
        var volumes = cluster.volumeRows.filter { $0.instance.assembly == name }
        if !withVolumes, !volumes.isEmpty { try await keepInputsInEffect(of: name) }
        do {
            var change = try await changeWanted(newRequest(.destroy, name)) { wanted in
                wanted.state = .destroyed
                if withVolumes { wanted.deletesVolumes = true }
            }
            for index in volumes.indices where change.wanted.deletesVolumes == true { volumes[index].state = .deleting }
            change.volumes = volumes
            // The record of a workflow's run may hold secret inputs. The destroy is made, so a failure here is no error.
            _ = try? await client.delete(.prefix(LifecycleLayout.workflow(name)))
            return change
        } catch let error as OperationError where error.kind == .notFound && !volumes.isEmpty {
            let names = Set(volumes.map(\.directory)).sorted().joined(separator: " ")
            throw OperationError(
                .notFound, "\(name) is destroyed already; megam volumes rm \(names) deletes its volumes",
                cause: .init(.notFound, .assembly, name))
        }
    }

    /// Changes what is wanted of the request's assembly. It accepts unreadable records, so that those can be destroyed.
    private func changeWanted(_ request: Request, _ change: (inout Wanted) throws -> Void) async throws -> WantedChange
    {
        let name = request.subject
        let (specificationKey, wantedKey) = (Keys.specification(name), Keys.wanted(name))
        while true {
            let keys = [specificationKey, wantedKey, Keys.state(name), Keys.organisation(name)]
            let read = try await client.commit(Transaction().then(keys.map { .get(.key($0)) }))
            guard let specification = read.get(0)?.first else { throw try await notFound(name) }
            let launch = specification.createRevision
            try expectation?.check(
                launch: launch, revision: (try? AssemblySpecification(json: specification.value))?.revisionNumber)
            let stored = read.get(1)?.first
            let old = stored.flatMap { try? Wanted(json: $0.value) } ?? Wanted(.running)
            let record = read.get(2)?.first.flatMap { try? AssemblyRecord(json: $0.value) }
            var result = WantedChange(
                name: name, launch: launch, wanted: old, position: read.header.revision,
                formerState: record?.launch == launch ? record?.state : nil, formerWanted: old.state)
            try change(&result.wanted)
            if result.wanted == old { return result }
            var request = request
            request.generation = result.wanted.generation
            request.organisation = read.get(3)?.first.flatMap { try? Ownership(json: $0.value).organisation }
            let write = Transaction.if(
                .modRevision(.key(specificationKey), .equal, specification.modRevision),
                .modRevision(.key(wantedKey), .equal, stored?.modRevision ?? 0)
            ).then(.put(wantedKey, result.wanted.json(keepingUnknownFieldsOf: stored?.value)))
            guard let submitted = try await submit(request, with: write) else { continue }
            (result.request, result.position) = (submitted, submitted.position)
            return result
        }
    }
}

extension Wanted {
    func refuseDestroyed(_ name: String) throws(OperationError) {
        if state == .destroyed {
            throw OperationError(
                .refused, "\(name) is being destroyed; launch it again when it is gone",
                cause: .init(.beingDestroyed, .assembly, name))
        }
    }
}

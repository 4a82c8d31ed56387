import EtcdClient
import LaunchModel
import Scheduler

/// A drain that was ordered, with its likely effect.
public struct Draining: Codable, Sendable {
    /// An instance that cannot leave the node.
    public struct Stay: Codable, Sendable {
        public var instance: InstanceID
        public var reason: String
        /// The cause of ``reason``.
        public var cause: Cause?
    }

    public var node: String
    public var moving: [InstanceID]
    public var staying: [Stay]
    public var request: TrackedRequest
}

extension LaunchStore {
    /// Orders a node to be drained. If a drain is under way, it returns that one's request.
    public func drain(_ node: String) async throws -> Draining { try await drain(node, withData: false) }

    /// - Parameter withData: see ``LaunchRecords/Drain/withData``. A later drain without it does not take it back.
    public func drain(_ node: String, withData: Bool) async throws -> Draining {
        while true {
            let inventory = try await inventory(Inventory.clusterRanges + [.prefix(Keys.requests)])
            try inventory.requireNode(node)
            let isDrained = inventory.drains[node] != nil
            var request = inventory.queue.last {
                isDrained && $0.value.action == .drain && $0.value.subject == node && !$0.value.state.isFinal
            }
            var drain = inventory.drains[node] ?? Drain(since: .now, by: caller)
            if !isDrained { drain.verified = verified }
            if withData, drain.withData != true { (drain.withData, request) = (true, nil) }
            var (moving, staying) = try await foresee(drainOf: node, inventory)
            if drain.withData == true {
                try inventory.requireUp(node, with: "the data")
                let carried = staying.map(\.instance).filter { instance in
                    let assignment = inventory.assignments[Slot(instance: instance, node: node)]?.value
                    return assignment?.run == true && assignment?.component.hasVolumes == true
                }
                moving = (moving + carried).sorted()
                staying.removeAll { carried.contains($0.instance) }
            }
            if request == nil {
                let order = Transaction.if(.exists(Keys.node(node))).then(.put(Keys.drain(node), drain.json))
                request = try await submit(newRequest(.drain, node), with: order)
            }
            if let request { return Draining(node: node, moving: moving, staying: staying, request: request) }
        }
    }

    func foresee(drainOf node: String, _ cluster: Inventory) async throws -> ([InstanceID], [Draining.Stay]) {
        var all = cluster
        for name in Set(cluster.assignments.keys.filter { $0.node == node }.map(\.instance.assembly)) {
            let own = try await inventory(Assembly.ranges(name))
            all.specifications[name] = own.specifications[name]
            all.wanted[name] = own.wanted[name]
            all.states[name] = own.states[name]
            all.steerings[name] = own.steerings[name]
            all.revision = max(all.revision, own.revision)
        }
        let fates = all.dryRun.forecast(drainOf: node)
        let staying = fates.filter { $0.action == .blocked }.map {
            Draining.Stay(instance: $0.instance, reason: $0.cause?.sentence ?? "", cause: $0.cause)
        }
        return (fates.filter { $0.action == .move }.map(\.instance), staying)
    }

    /// Lets a node take instances again. It is no error if the node is not drained.
    public func endDrain(of node: String) async throws {
        let delete = Transaction.if(.exists(Keys.drain(node))).then(.delete(.key(Keys.drain(node))))
        if try await client.change(delete, mayRepeat: true).succeeded { return }
        try await inventory([.prefix(Keys.nodes)]).requireNode(node)
    }

    /// Deletes the record and the drain of a node that is down. The records of its volumes stay. In a secure cluster it also
    /// revokes the machine, and frees its voter's place in the store.
    public func forget(node: String) async throws {
        if try await isAdmitted(node) { return try await forgetAdmitted(node) }
        let result = try await client.change(
            Transaction.if(.exists(Keys.node(node)), .isAbsent(Keys.alive(node)))
                .then(.delete(.key(Keys.node(node))), .delete(.key(Keys.drain(node))))
                .else(.get(.prefix(Keys.nodes))))
        if result.succeeded { return }
        var inventory = Inventory()
        inventory.add(result.get(0)?.kvs ?? [])
        try inventory.requireNode(node)
        throw OperationError(
            .refused, "node \(node) is up; end its gulpd first, then forget it", cause: .init(.inUse, .node, node))
    }

    /// Lets an agent that has data of another cluster work for this one, or takes a retired machine back.
    public func adopt(node: String) async throws {
        if try await endRetirement(of: node) { return }
        let result = try await client.change(
            Transaction.if(.exists(Keys.refusal(node)))
                .then(.put(Keys.adoption(node), NodeAdoption(since: .now, by: caller).json))
                .else(.get(.key(Keys.node(node)))),
            mayRepeat: true)
        if result.succeeded { return }
        guard result.get(0)?.first == nil else {
            throw OperationError(
                .refused, "node \(node) works for this cluster already, or its agent is not there to be adopted",
                cause: .init(.conflict, .node, node))
        }
        throw OperationError(
            .notFound, "no agent of the name \"\(node)\" waits to be adopted; megam nodes lists those that do",
            cause: .init(.notFound, .node, node))
    }
}

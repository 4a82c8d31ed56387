import CloudModel
import EtcdClient
import LaunchModel
import Scheduler

/// A move that was ordered.
public struct Moving: Codable, Sendable {
    public var instance: InstanceID
    public var from: String
    /// The node that was named, or else the likely one.
    public var to: String
    public var request: TrackedRequest
    public var warnings: [String]
    /// The assembly is stopped, so the request ends only after its next start; nil for false.
    public var awaitsStart: Bool?
}

extension LaunchStore {
    /// Orders an instance to another node, if one can take it.
    ///
    /// - Parameter withoutData: needed for an instance with volumes, unless it returns to volumes that it has left.
    public func move(_ instance: InstanceID, to node: String? = nil, withoutData: Bool = false) async throws -> Moving {
        if withoutData, try await awaitsRestoreWithoutData(instance) {
            return try await reseed(instance, to: node, mayStay: true) { _, target, _ in
                (
                    { _ in VolumeSeed([]) },
                    ["\(instance) gives up its restore, and starts with empty volumes on \(target)"]
                )
            }
        }
        return try await order(instance) { try Route(of: instance, in: $0, to: node, withoutData: withoutData, $1, $2) }
    }

    /// Whether a restore has brought an instance to a node that has none of its volumes. It needs no further node to start empty.
    private func awaitsRestoreWithoutData(_ instance: InstanceID) async throws -> Bool {
        let (_, inventory) = try await read(instance.assembly, with: [.prefix(Keys.agents), .prefix(Keys.volumes)])
        return inventory.assignments.contains { slot, stored in
            slot.instance == instance && stored.value.seed?.sources.contains { $0.newest != nil } == true
                && !stored.value.component.volumeIDs(of: instance).flatMap(inventory.places).contains {
                    $0.node == slot.node
                }
        }
    }

    /// Orders a new run of an instance, whose volumes begin with other content.
    ///
    /// - Parameters:
    ///   - mayStay: the instance keeps its node, unless that is lost or drained, or `node` names another.
    ///   - avoided: a node to choose only if no other fits.
    ///   - deferral: the order to give if no node fits, and a pool could make one.
    ///   - mayReturn: an instance that is healthy now goes back to its present data if the order fails.
    ///   - seed: gets the inventory that the order rests on, the node that the instance will be on, and all
    ///     instances that go with it. It returns the seed of each.
    package func reseed(
        _ instance: InstanceID, to node: String?, mayStay: Bool, avoiding avoided: String? = nil,
        deferral: MoveOrder.Deferral? = nil, undoing: Undoing? = nil, mayReturn: Bool = false,
        seed: (Inventory, _ node: String, [Member]) async throws -> (seed: (Member) -> VolumeSeed, warnings: [String])
    ) async throws -> Moving {
        let mayWait = deferral != nil && node == nil ? try await canAwaitMachines() : false
        let deferral = mayWait ? deferral : nil
        let mayReturn = mayReturn ? try await undoingComplaint() == nil : false
        return try await order(instance) { assembly, inventory, dryRun in
            try undoing?.check(instance, in: assembly)
            var route = try Route(
                of: instance, in: assembly, to: node, withoutData: true, mayStay: mayStay, avoiding: avoided,
                deferral: deferral, mayHaveEnded: undoing != nil, inventory, dryRun)
            if route.order.deferral != nil { return route }
            let chosen = try await seed(inventory, route.to, route.members)
            route.order = MoveOrder(token: route.order.token, node: route.to, withoutData: true)
            let isHealthy =
                dryRun.assignedInstances(of: instance).first?.isUp == true && inventory.presences[route.from] != nil
            let isDrained = inventory.drains[route.from] != nil
            if mayReturn, isHealthy, !isDrained { route.order.returnsTo = route.from }
            route.seed = { member in
                var seed = chosen.seed(member)
                (seed.id, seed.undoes) = ("\(inventory.revision)", undoing?.order)
                return seed
            }
            route.warnings = chosen.warnings
            if mayReturn, isHealthy, isDrained {
                route.warnings.append("\(route.from) is drained, so \(instance) does not return there if this fails")
            }
            if assembly.isStopped {
                route.warnings.append("\(assembly.name) is stopped; this waits for megam start \(assembly.name)")
            }
            return route
        }
    }

    private func canAwaitMachines() async throws -> Bool {
        var counting = GetOptions()
        counting.countOnly = true
        return try await client.get(.prefix(CloudKeys.pools), options: counting).count > 0
    }

    /// Takes back an order that has not touched the run, because it waits for a node or for its backup. Returns nil if
    /// the instance has none.
    func cancelWaitingOrder(of instance: InstanceID) async throws -> Moving? {
        let moves = try await assembly(instance.assembly).wanted?.moves ?? [:]
        guard let given = moves["\(instance)"] else { return nil }
        let sharers: [InstanceID] = moves.filter { given.groupSince != nil && $0.value.groupSince == given.groupSince }
            .keys.compactMap { InstanceID($0) }.filter { $0 != instance }.sorted()
        if given.deferral == nil, try await !isFetching(for: [instance] + sharers) { return nil }
        return try await order(instance) { assembly, _, dryRun in
            guard let held = dryRun.assignedInstances(of: instance).first else {
                throw OperationError(
                    .refused, "\(instance) is on no node", cause: .init(.conflict, .instance, "\(instance)"))
            }
            var route = Route(staying: held, as: try assembly.steered.requireComponent(instance.component))
            for other in sharers {
                guard let component = assembly.steered.component(other.component) else { continue }
                route.members.append(
                    Member(instance: other, component: component, token: moves["\(other)"]?.token ?? 0))
            }
            return route
        }
    }

    private func isFetching(for instances: [InstanceID]) async throws -> Bool {
        let inventory = try await inventory([.prefix(Keys.agents)])
        for instance in instances {
            guard let node = inventory.node(of: instance),
                let stored = try await client.get(.key(Preflight.ID(instance, on: node).key)).first,
                let fetch = try? Preflight(json: stored.value)
            else { continue }
            if fetch.seed != nil, fetch.result?.hasPassed != true { return true }
        }
        return false
    }

    private func order(_ instance: InstanceID, along find: (Assembly, Inventory, DryRun) async throws -> Route)
        async throws -> Moving
    {
        let name = instance.assembly
        try OperationError.refuseCopy(name)
        while true {
            let (assembly, inventory) = try await read(name, with: Inventory.clusterRanges)
            try assembly.wanted?.refuseDestroyed(name)
            let dryRun = inventory.dryRun
            try assembly.refuseReplaying(instance, dryRun)
            let route = try await find(assembly, inventory, dryRun)
            let isTied = route.members.count > 1 || route.members.contains { $0.component.sharesVolumes }
            let isGroup = isTied && route.changesRuns
            var orders: [InstanceID: MoveOrder] = [:]
            for member in route.members {
                var order = route.order
                (order.token, order.seed) = (member.token, route.seed?(member))
                orders[member.instance] = order
            }
            guard let request = try await submit(orders, asGroup: isGroup, for: instance, assembly, inventory, dryRun)
            else { continue }
            let others = route.members.map(\.instance).filter { $0 != instance }.map(\.description)
            let note =
                others.isEmpty
                ? [] : ["these share its \(route.shared), and go with it: \(others.joined(separator: ", "))"]
            return Moving(
                instance: instance, from: route.from, to: route.to, request: request, warnings: route.warnings + note,
                awaitsStart: assembly.isStopped && route.seed != nil ? true : nil)
        }
    }

    /// Writes orders, with a request that follows one instance. Returns nil if the assembly has changed since it was read.
    func submit(
        _ orders: [InstanceID: MoveOrder], asGroup isGroup: Bool, for instance: InstanceID, _ assembly: Assembly,
        _ inventory: Inventory, _ dryRun: DryRun
    ) async throws -> TrackedRequest? {
        let (name, since) = (assembly.name, isGroup ? inventory.revision : nil)
        var wanted = assembly.wanted ?? Wanted(.running)
        // Drop the orders whose instances have moved, or they would pile up. Keep those of point-in-time restores, of
        // undoings and with `returnsTo`, because `RequestJudge` reads them until their requests end.
        var moves = (wanted.moves ?? [:]).filter { instance, order in
            let held = InstanceID(instance).map(dryRun.assignedInstances) ?? []
            return order.seed?.replay != nil || order.returnsTo != nil || order.seed?.undoes != nil || held.isEmpty
                || held.contains { $0.token == order.token }
        }
        for (member, var order) in orders {
            order.groupSince = since
            order.seed?.groupSince = since
            moves["\(member)"] = order
        }
        wanted.moves = moves
        var request = newRequest(.move, name)
        (request.instance, request.organisation) = (instance, assembly.organisation)
        request.seedID = orders[instance]?.seed?.id
        let write = Transaction.if(
            .modRevision(.key(Keys.specification(name)), .equal, assembly.stored.modRevision),
            .modRevision(.key(Keys.wanted(name)), .less, inventory.revision + 1)
        ).then(.put(Keys.wanted(name), wanted.json(keepingUnknownFieldsOf: inventory.wanted[name]?.bytes)))
        // A member that the engine assigns meanwhile would have no order.
        let whole = since.map { write.and([.modRevision(.key(Keys.state(name)), .less, $0 + 1)]) } ?? write
        return try await submit(request, with: whole)
    }
}

/// An instance that a move, a restore or an import concerns: the one that was named, or one that shares its volumes
/// or its network.
package struct Member {
    var instance: InstanceID
    var component: ComponentSpecification
    /// The token of its assignment, or else of its newest volume.
    var token: Int64

    var volumeIDs: [VolumeRecord.ID] { component.volumeIDs(of: instance) }
}

/// A move that is possible now.
private struct Route {
    var from: String
    var to: String
    var order: MoveOrder
    var members: [Member]
    var seed: ((Member) -> VolumeSeed)?
    var warnings: [String] = []
    /// False for an order that only waits, or that takes such an order back.
    var changesRuns = true
    /// The things that tie the members together, in words.
    var shared = "volumes"

    init(staying assigned: AssignedInstance, as component: ComponentSpecification) {
        (from, to, changesRuns) = (assigned.node, assigned.node, false)
        order = MoveOrder(token: assigned.token, node: assigned.node)
        members = [Member(instance: assigned.instance, component: component, token: assigned.token)]
    }

    init(
        of instance: InstanceID, in assembly: Assembly, to node: String?, withoutData: Bool, mayStay: Bool = false,
        avoiding avoided: String? = nil, deferral: MoveOrder.Deferral? = nil, mayHaveEnded: Bool = false,
        _ inventory: Inventory, _ dryRun: DryRun
    )
        throws(OperationError)
    {
        let component = try assembly.steered.requireComponent(instance.component)
        guard instance.index < component.count else {
            throw OperationError(
                .notFound, "there is no \(instance); megam show \(assembly.name) lists the instances",
                cause: .init(.notFound, .instance, "\(instance)"))
        }
        let held = dryRun.assignedInstances(of: instance)
        let data = (dryRun.view.assemblies[instance.assembly]?.volumes(of: instance, component) ?? []).sorted {
            $0 > $1
        }
        guard let origin = held.first.map({ (token: $0.token, node: $0.node) }) ?? data.first else {
            throw OperationError(
                .refused, "\(instance) is on no node; megam why \(assembly.name) says why",
                cause: .init(.conflict, .instance, "\(instance)"))
        }
        if held.count > 1 {
            throw OperationError(
                .refused, "\(instance) is being replaced; move it when that is done",
                cause: .init(.conflict, .instance, "\(instance)"))
        }
        if held.first?.hasEnded == true, !mayHaveEnded {
            throw OperationError(
                .refused, "\(instance) has ended, so there is nothing to move",
                cause: .init(.conflict, .instance, "\(instance)"))
        }
        from = origin.node
        members = [Member(instance: instance, component: component, token: origin.token)]
        for other in assembly.steered.volumeGroup(of: component) {
            for id in (0..<max(0, other.count)).map({
                InstanceID(assembly: assembly.name, component: other.name, index: $0)
            })
            where id != instance {
                let held = dryRun.assignedInstances(of: id).last
                if held?.isCompleted != true {
                    members.append(Member(instance: id, component: other, token: held?.token ?? 0))
                }
            }
        }
        if component.sharesVolumes, assembly.settledRevision != nil,
            assembly.settledRevision != assembly.specification.revisionNumber,
            inventory.presences[from] != nil, !assembly.isStopped
        {
            throw OperationError(
                .refused,
                "\(assembly.name) is being updated, and \(instance) shares its volumes; try again when that is done",
                cause: .init(.conflict, .instance, "\(instance)"))
        }
        // The instance gets a new assignment, which a drained node would not take.
        if mayStay, node ?? from == from, inventory.presences[from] != nil, inventory.drains[from] == nil {
            to = from
            order = MoveOrder(token: origin.token)
            return
        }
        if let node {
            try inventory.requireNode(node)
            if node == from, !mayStay {
                throw OperationError(
                    .refused, "\(instance) is on \(node) already", cause: .init(.conflict, .node, node))
            }
            if node != from, let disk = inventory.nodes[node]?.value.fullDisk {
                throw OperationError(.refused, disk.cause(on: node).sentence, cause: .init(.conflict, .node, node))
            }
            if inventory.drains[node] != nil {
                throw OperationError(
                    .refused, "\(node) is drained; megam drain \(node) --cancel ends that",
                    cause: .init(.conflict, .node, node))
            }
        }
        guard !component.hasVolumes || withoutData || data.contains(where: { $0.node == node }) else {
            throw OperationError(
                .refused,
                "the volumes of \(instance) are on \(from); --with-data copies them, and --without-data starts it "
                    + "empty elsewhere",
                cause: .init(.inUse, .volume))
        }
        // A restore or an import must leave the partners' data alone.
        let tied = members.networkPartners(on: origin.node, in: assembly.steered, dryRun)
        // If any instance of the group has volumes, the engine moves the partners without volumes after it, so they need no
        // order.
        let followers =
            (members + tied).contains(where: \.component.hasVolumes) ? tied.filter { !$0.component.hasVolumes } : []
        let partners = mayStay ? [] : tied.filter { $0.component.hasVolumes || followers.isEmpty }
        for partner in partners where partner.component.hasVolumes {
            let places = dryRun.view.assemblies[assembly.name]?.volumes(of: partner.instance, partner.component) ?? []
            if component.hasVolumes, withoutData || places.contains(where: { $0.node == node }) { continue }
            throw OperationError(
                .refused,
                "\(instance) must run beside \(partner.instance), whose volumes are on \(from); "
                    + "megam move \(partner.instance) --with-data moves both",
                cause: .init(.inUse, .volume))
        }
        if !partners.isEmpty { shared = members.count > 1 ? "volumes or its network" : "network" }
        members += partners
        let placement = dryRun.placement
        let barred: Set<String> = mayStay && node == from ? [] : [from]
        var found = placement.place(instance, component, in: assembly.steered, only: node, excluding: barred)
        if node == nil, let avoided,
            case .success(let other) = placement.place(
                instance, component, in: assembly.steered, excluding: [from, avoided])
        {
            found = .success(other)
        }
        switch found {
        case .success(let node): to = node
        case .failure(let refusal) where deferral != nil && refusal.cause.isForLackOfNode && !held.isEmpty:
            (to, changesRuns) = ("a new machine", false)
            order = MoveOrder(token: origin.token)
            order.deferral = deferral
            members = Array(members.prefix(1))
            warnings = ["no node fits, so this waits for a pool; megam volumes cancel \(instance) gives it up"]
            return
        case .failure(let refusal):
            // The holder of a port may belong to another organisation.
            let cause = refusal.cause.map { if $0.holder?.assembly != instance.assembly { $0.holder = nil } }
            throw OperationError(.refused, cause.sentence)
        }
        // Refuse unless the whole group fits on the node. Otherwise the engine would move only some members, which cannot
        // start without the others.
        var trial = placement
        for member in members + followers where members.count + followers.count > 1 && to != from {
            let own = member.component
            if case .failure(let refusal) = trial.place(member.instance, own, in: assembly.steered, only: to) {
                let cause = refusal.cause.map { if $0.holder?.assembly != instance.assembly { $0.holder = nil } }
                throw OperationError(.refused, cause.sentence)
            }
            trial.occupy(to, member.instance, own.requirements.resources, ports: own.fixedPorts)
        }
        // The node decides which data the instance gets, so the engine must take the one that the warning names.
        order = MoveOrder(
            token: origin.token, node: component.hasVolumes ? to : node, withoutData: component.hasVolumes)
        guard component.hasVolumes else { return }
        let finds = data.map(\.node).contains(to) ? "finds the volumes that it left" : "starts with empty volumes"
        warnings = ["\(instance) \(finds) on \(to); its present ones stay on \(from)"]
    }
}

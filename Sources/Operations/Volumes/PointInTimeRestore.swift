import AgentClient
import LaunchModel
import Scheduler

/// Restores a component from its own archive. docs/reference/volumes.md says what it must do for that.
extension LaunchStore {
    /// Ends all instances of a component, and starts them on new volumes that hold only the order to restore.
    ///
    /// - Parameters:
    ///   - limit: the moment to restore. nil stands for all that the archive has.
    ///   - undoing: the instances get the volumes that this order has displaced, and no new ones.
    ///   - mayReturn: a component that serves now goes back to its present data if the order fails.
    func replay(
        _ named: InstanceID, upTo limit: Timestamp?, to node: String?, undoing: Undoing? = nil, mayReturn: Bool = true
    ) async throws -> Moving {
        let (name, title) = (named.assembly, "\(named.assembly).\(named.component)")
        guard named.index == 0, node == nil else {
            throw OperationError(
                .invalid, "the archive restores all instances at once; name \(title), and no node",
                cause: .init(.invalid, .instance, "\(named)"))
        }
        if let limit, limit > .now {
            throw OperationError.field("from", "\(OwnBackups.shown(limit)) lies in the future; check its time zone")
        }
        let replay = VolumeSeed.Replay(id: VolumeCall.newID(), upTo: limit)
        let mayReturn = mayReturn ? try await undoingComplaint() == nil : false
        while true {
            let (assembly, inventory) = try await read(name, with: Inventory.clusterRanges)
            try assembly.wanted?.refuseDestroyed(name)
            let component = try assembly.steered.requireComponent(named.component)
            try await requireBucket(for: assembly.specification)
            try undoing?.check(named, in: assembly)
            if undoing == nil { try inventory.ownBackups[named]?.require(reaching: replay.upTo, of: title) }
            let dryRun = inventory.dryRun
            var orders = try inventory.orders(for: replay, undoing: undoing, of: component, in: name, dryRun)
            let serving = orders.keys.sorted().flatMap(dryRun.assignedInstances).first {
                $0.isUp && (component.primary == nil || $0.latest?.isPrimary == true)
            }
            let returnsTo = mayReturn && component.isUndoable ? serving?.node : nil
            orders[named]?.returnsTo = returnsTo
            // An instance that is scaled away must not bring an earlier point-in-time restore along when it returns.
            for (text, former) in assembly.wanted?.moves ?? [:] where former.seed?.replay != nil {
                guard let other = InstanceID(text), other.first == named, orders[other] == nil else { continue }
                var order = MoveOrder(token: former.token, withoutData: true)
                order.seed = orders[named]?.seed
                orders[other] = order
            }
            guard let request = try await submit(orders, asGroup: true, for: named, assembly, inventory, dryRun)
            else { continue }
            var notes = ["\(title) goes back to \(replay.upTo.map(OwnBackups.shown) ?? "the end of its archive")"]
            if orders.values.contains(where: { $0.node != nil }) {
                notes.append("it is down meanwhile, and its present volumes stay until megam volumes rm")
            }
            if let undoing {
                notes = undoing.notes(about: title)
            } else if serving != nil, returnsTo == nil {
                notes.append("if the restore fails, it stays down; see docs/reference/volumes.md")
            }
            if assembly.isStopped { notes.append("\(name) is stopped; this waits for megam start \(name)") }
            return Moving(
                instance: named, from: inventory.node(of: named) ?? "", to: orders[named]?.node ?? "another node",
                request: request, warnings: notes)
        }
    }
}

extension Assembly {
    /// Throws while an instance has yet to follow a point-in-time restore. Another order in its place would keep the
    /// replaced data in use.
    func refuseReplaying(_ instance: InstanceID, _ dryRun: DryRun) throws(OperationError) {
        guard let order = wanted?.moves?["\(instance)"],
            dryRun.view.assemblies[name]?.awaitsPointInTimeRestore(order, of: instance, in: specification) == true
        else { return }
        throw OperationError(
            .refused,
            "\(instance) is being restored from its archive with the other instances, which only another restore changes",
            cause: .init(.conflict, .instance, "\(instance)"))
    }
}

extension Inventory {
    /// An instance stays on its node if that is up, and else the engine chooses one.
    fileprivate func orders(
        for replay: VolumeSeed.Replay, undoing: Undoing?, of component: ComponentSpecification, in name: String,
        _ dryRun: DryRun
    ) throws(OperationError) -> [InstanceID: MoveOrder] {
        func conflict(_ instance: InstanceID, _ text: String) -> OperationError {
            OperationError(.refused, "\(instance) \(text)", cause: .init(.conflict, .instance, "\(instance)"))
        }
        let instances = (0..<max(1, component.count)).map {
            InstanceID(assembly: name, component: component.name, index: $0)
        }
        let assigned = assignments.keys.map(\.instance).filter { $0.first == instances.first }
        if let surplus = (assigned + instances).filter({ $0.index >= component.count }).min() {
            throw conflict(surplus, "is scaled away; restore when the component has its instances")
        }
        let sources: [VolumeSeed.Source] = (component.volumes ?? []).map { volume in
            var source = VolumeSeed.Source(volume: volume.name)
            source.replay = replay
            return source
        }
        var orders: [InstanceID: MoveOrder] = [:]
        for instance in instances {
            let held = dryRun.assignedInstances(of: instance)
            if held.count > 1 { throw conflict(instance, "is being replaced; restore when that is done") }
            if held.first?.hasEnded == true, undoing == nil {
                throw conflict(instance, "has ended; run megam start \(name) first")
            }
            let data = dryRun.view.assemblies[name]?.volumes(of: instance, component).max { $0 < $1 }
            let home = held.first?.node ?? data?.node
            var order = MoveOrder(
                token: held.first?.token ?? data?.token ?? 0, node: home.flatMap { presences[$0] == nil ? nil : $0 },
                withoutData: true)
            order.seed = VolumeSeed(sources)
            order.seed?.id = replay.id
            order.seed?.undoes = undoing?.order
            order.seed?.undoesAfter = undoing?.after
            orders[instance] = order
        }
        return orders
    }
}

extension OwnBackups {
    /// Throws if the component's report shows that its archive cannot be restored to `limit`. A running component must not
    /// be stopped for a restore that will fail.
    fileprivate func require(reaching limit: Timestamp?, of title: String) throws(OperationError) {
        if isSilent == true { return }
        let anyway = "to try all the same, run megam stop \(instance.assembly) first"
        if let fault {
            throw OperationError(
                .refused, "the archive of \(title) fails (\(fault)), so nothing was changed; \(anyway)",
                cause: .init(.conflict, .volume))
        }
        let lack: String? =
            switch (since, until, limit) {
            case (_, nil, _): "has no restorable moment yet; try again when megam backups list shows one, or, \(anyway)"
            case (_, let until?, let limit?) where limit > until:
                "reaches only up to \(Self.shown(until)); try again in a minute, or choose an earlier time"
            case (let since?, _, let limit?) where limit < since:
                "reaches back only to \(Self.shown(since)); choose a later time"
            case (_, _, let limit?):
                gaps?.first { ($0.from...max($0.from, $0.until)).contains(limit) }.map {
                    "lacks the time from \(Self.shown($0.from)) to \(Self.shown($0.until)); choose another"
                }
            default: nil
            }
        if let lack {
            throw OperationError(.notFound, "the archive of \(title) \(lack)", cause: .init(.notFound, .volume))
        }
    }

    fileprivate static func shown(_ time: Timestamp) -> String { "\(time.description.prefix(19))Z" }
}

import AgentClient
import LaunchModel

/// Takes a restore or an import back. The agents swap the volumes that it has displaced in again.
extension LaunchStore {
    /// Starts an instance on the data that it had before its last restore, import or undoing. The present data is kept.
    ///
    /// The instances that share its volumes go with it, and so do all instances of a component with an archive.
    public func undoRestore(of instance: InstanceID) async throws -> Moving {
        try OperationError.refuseCopy(instance.assembly)
        if let cancelled = try await cancelWaitingOrder(of: instance) { return cancelled }
        if let complaint = try await undoingComplaint() {
            throw OperationError(.refused, complaint, cause: .init(.upgradeNeeded))
        }
        let (component, assembly, inventory) = try await component(of: instance, with: [.prefix(Keys.requests)])
        guard component.isUndoable else {
            throw OperationError(
                .refused,
                "\(component.name) cannot take its former volumes back; restore it to the time before the restore, and "
                    + "see docs/reference/volumes.md")
        }
        let members: [InstanceID] = assembly.steered.instancesRestored(with: instance, component)
        let volumes = members.flatMap { assembly.steered.component($0.component)?.volumeIDs(of: $0) ?? [] }
        let ids: [VolumeRecord.ID] = Set(volumes).sorted()
        guard let given = assembly.wanted?.moves?["\(instance)"], !inventory.hasFilled(ids, by: given.seed?.id) else {
            return try await undo(inventory.lastFilling(of: ids, of: instance), of: instance, mayReturn: true)
        }
        // An earlier restore may be weeks old, and is not the one that the person means.
        guard let seed = given.seed, seed.replacesContent, let id = seed.id, inventory.isUnderWay(id) else {
            throw Undoing.nothingToUndo(instance)
        }
        var undoing = Undoing(id, given)
        undoing.node =
            ids.flatMap(inventory.places).filter { $0.record.token <= undoing.after }
            .max { $0.record.token < $1.record.token }?.node
        if let node = undoing.node, !component.hasArchive {
            try inventory.requireUp(node, with: "the former data of \(instance)")
        }
        return try await undo(undoing, of: instance, mayReturn: false)
    }

    /// Orders the return of an instance whose restore has failed, unless a person has given another order since.
    package func returnToData(_ instance: InstanceID, after order: String) async throws {
        guard let given = try await assembly(instance.assembly).wanted?.moves?["\(instance)"], given.seed?.id == order,
            given.returnsTo != nil
        else { return }
        var undoing = Undoing(order, given)
        undoing.mustBeLast = true
        _ = try await undo(undoing, of: instance, mayReturn: false)
    }

    /// Returns nil if the engine and all agents can undo.
    func undoingComplaint() async throws -> String? {
        try await upgradeComplaint(about: "undoing", needing: [.undoingInEngine, .undoing])
    }

    private func undo(_ undoing: Undoing, of instance: InstanceID, mayReturn: Bool) async throws -> Moving {
        if try await assembly(instance.assembly).specification.component(instance.component)?.hasArchive == true {
            return try await replay(instance.first, upTo: nil, to: nil, undoing: undoing, mayReturn: mayReturn)
        }
        return try await reseed(instance, to: undoing.node, mayStay: true, undoing: undoing, mayReturn: mayReturn) {
            _, _, _ in
            ({ _ in VolumeSeed([]) }, undoing.notes(about: "\(instance)"))
        }
    }
}

/// Says which order a new one takes back.
package struct Undoing {
    var order: String
    /// No volume from before that order has a later token.
    var after: Int64
    /// The node that has the former data.
    var node: String?
    /// When the order was carried out.
    var time: Timestamp?
    /// The engine must not overrule a later order of a person.
    var mustBeLast = false

    static func nothingToUndo(_ instance: InstanceID) -> OperationError {
        OperationError(
            .notFound,
            "\(instance) has no restore or import to undo, or a later order; megam volumes lists the data that is kept",
            cause: .init(.notFound, .volume))
    }

    func notes(about subject: String) -> [String] {
        [
            "\(subject) goes back to the data that it had before\(time.map { " \($0.description.prefix(19))Z" } ?? "")",
            "its present data is kept until megam volumes rm, and a second undoing brings it back",
        ]
    }

    func check(_ instance: InstanceID, in assembly: Assembly) throws(OperationError) {
        guard mustBeLast, assembly.wanted?.moves?["\(instance)"]?.seed?.id != order else { return }
        throw OperationError(
            .refused, "\(instance) has a later order", cause: .init(.conflict, .instance, "\(instance)"))
    }
}

extension Undoing {
    fileprivate init(_ id: String, _ given: MoveOrder) {
        self.init(order: id, after: given.groupSince ?? given.token, node: given.returnsTo)
    }
}

extension VolumeSeed {
    /// A move keeps the content, and going back to its original would leave the later writes behind.
    fileprivate var replacesContent: Bool { undoes != nil || sources.contains { $0.node == nil } }
}

extension ComponentSpecification {
    /// A component with an archive has to take part, because it may keep state outside its volumes.
    var isUndoable: Bool { !hasArchive || environment[VolumeSeed.Replay.undoVariable] != nil }
}

extension AssemblySpecification {
    fileprivate func instancesRestored(with instance: InstanceID, _ component: ComponentSpecification) -> [InstanceID] {
        let group = component.hasArchive ? [component] : volumeGroup(of: component)
        let others = instances.filter { other in other != instance && group.contains { $0.name == other.component } }
        return [instance] + others
    }
}

extension Inventory {
    fileprivate func hasFilled(_ ids: [VolumeRecord.ID], by order: String?) -> Bool {
        order != nil && ids.flatMap(places).contains { $0.record.filling?.order == order }
    }

    fileprivate func isUnderWay(_ order: String) -> Bool {
        requests.values.contains { $0.value.seedID == order && !$0.value.state.isFinal }
            || assignments.values.contains { $0.value.seed?.id == order }
    }

    /// Returns the last order that has filled any of these volumes, and the node that has their data from before it.
    fileprivate func lastFilling(of ids: [VolumeRecord.ID], of instance: InstanceID) throws(OperationError)
        -> Undoing
    {
        func usable(_ id: VolumeRecord.ID) -> [PlacedVolume] {
            places(of: id).filter { $0.state != .deleting && $0.record.isMissing != true }
        }
        func refusal(_ text: String) -> OperationError {
            OperationError(.notFound, text, cause: .init(.notFound, .volume))
        }
        let fillings = ids.compactMap { usable($0).first?.record.filling }
        guard let last = fillings.max(by: { $0.token < $1.token }) else {
            throw Undoing.nothingToUndo(instance)
        }
        var former: [PlacedVolume] = []
        var (firstToken, time): (Int64, Timestamp?) = (last.token, nil)
        for id in ids {
            guard let present = usable(id).first, let filling = present.record.filling, filling.order == last.order
            else { continue }
            firstToken = min(firstToken, filling.token)
            if filling.undoes == nil { time = present.record.since }
            // Copies on other nodes may hold the former data. If the last order was itself an undoing, only a copy that was
            // filled by the restore which it took back counts.
            former += usable(id).dropFirst().filter {
                filling.undoes == nil || $0.record.filling?.order == filling.undoes
            }
            guard let name = filling.displaced else { continue }
            let kept = VolumeRecord.ID(id.instance, name: name)
            guard let place = usable(kept).first(where: { $0.node == present.node }) else {
                throw refusal("the former content, \(kept), was deleted, so the restore cannot be undone")
            }
            former.append(place)
        }
        guard let newest = former.max(by: { $0.record.token < $1.record.token }) else {
            throw refusal("no node has the data that \(instance) had before, so the restore cannot be undone")
        }
        try requireUp(newest.node, with: "the former data of \(instance)")
        return Undoing(order: last.order, after: max(1, firstToken) - 1, node: newest.node, time: time)
    }
}

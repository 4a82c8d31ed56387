import LaunchModel

/// Writes and deletes the notes that say which instances a node has had. See ``LaunchModel/FormerAssignment``.
extension AssemblyView {
    /// Returns a note for each assignment among the keys that a step deletes.
    func notes(onDeleting keys: [String]) -> [Step.Put] {
        keys.compactMap { key in
            guard case .assignment(let node, let instance) = StoreKey(key),
                let token = assignments[instance]?[node]?.createRevision
            else { return nil }
            return Step.Put(
                key: FormerAssignment.ID(instance, on: node).key, value: FormerAssignment(token: token).json)
        }
    }

    /// Returns the notes that no record of their node needs any more. An absent node may yet bring such a record.
    func idleNotes(_ nodes: NodesNow) -> [(key: String, modRevision: Int64)] {
        var needed: Set<FormerAssignment.ID> = []
        for (id, stored) in volumes {
            needed.formUnion(stored.keys.map { .init(id.instance, on: $0) })
            needed.formUnion(stored.compactMap { node, volume in volume.value?.user.map { .init($0, on: node) } })
        }
        for (instance, stored) in reports { needed.formUnion(stored.keys.map { .init(instance, on: $0) }) }
        for (node, directories) in keepers { needed.formUnion(directories.map { .init($0.instance, on: node) }) }
        return formerAssignments.inOrder.flatMap { instance, stored in
            stored.inOrder.compactMap { node, note -> (key: String, modRevision: Int64)? in
                let id = FormerAssignment.ID(instance, on: node)
                let isAbsent = nodes.records[node] != nil && !nodes.alive.contains(node)
                return needed.contains(id) || isAbsent ? nil : (id.key, note.modRevision)
            }
        }
    }
}

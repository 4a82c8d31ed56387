import LaunchModel

extension AssemblyView {
    /// Returns the edits after which the store has exactly these preflights. A round renews each that it still needs.
    func edits(toHave wanted: [InstanceID: [String: Preflight]]) -> [Edit] {
        Set(preflights.keys).union(wanted.keys).sorted().compactMap { instance in
            let (stored, wanted) = (preflights[instance] ?? [:], wanted[instance] ?? [:])
            var edit = Edit(instance)
            edit.deletes = stored.keys.filter { wanted[$0] == nil }.sorted().map { Preflight.ID(instance, on: $0).key }
            for (node, order) in wanted.inOrder where stored[node]?.value != order {
                let key = Preflight.ID(instance, on: node).key
                edit.compares.append(.init(key: key, modRevision: stored[node]?.modRevision ?? 0))
                edit.puts.append(.init(key: key, value: order.json))
            }
            return edit.puts.isEmpty && edit.deletes.isEmpty ? nil : edit
        }
    }
}

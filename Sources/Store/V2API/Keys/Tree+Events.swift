import EtcdClient

extension Tree {
    /// Turns the v3 events of whole revisions, with their previous records, into v2's.
    ///
    /// A v2 change has one event. Parents that it makes, and the content of a directory that it removes, have none.
    func events(of changes: [WatchEvent]) -> [Event] {
        var events: [Event] = []
        var revision: Int64 = 0
        var removed: Set<NodePath> = []
        for change in changes {
            guard let path = path(of: change.kv.key) else { continue }
            if change.kv.modRevision != revision { removed = [] }
            revision = change.kv.modRevision
            let node = Node(path: path, change.kv)
            let previous = change.previous.map { Node(path: path, $0) }
            guard let action = change.kind == .delete ? .delete : node.action else { continue }
            if !action.removes {
                events.append(Event(action: action, node: node, previous: previous))
            } else if removed.insert(path).inserted, !removed.contains(path.parent) {
                // A mark comes before its deletion, and a directory's key before those of its content.
                events.append(.removal(of: previous ?? node, by: action, at: revision))
            }
        }
        return events
    }
}

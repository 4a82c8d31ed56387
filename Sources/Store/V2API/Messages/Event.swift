import Foundation

/// The kind of a request or change, by its name in answers and in stored nodes.
enum Action: String {
    case get, set, create, update, compareAndSwap, delete, compareAndDelete, expire

    var removes: Bool { self == .delete || self == .compareAndDelete || self == .expire }
}

/// A change, as its maker and its watchers see it.
struct Event {
    let action: Action
    let node: Node
    let previous: Node?

    /// The event for the removal of a node at an index.
    static func removal(of previous: Node, by action: Action, at index: Int64) -> Event {
        var node = Node(path: previous.path, isDirectory: previous.isDirectory)
        node.createdIndex = previous.createdIndex
        node.modifiedIndex = index
        return Event(action: action, node: node, previous: previous)
    }

    var status: Int { action == .create || action == .set && previous == nil ? 201 : 200 }

    func json(nowMilliseconds now: Int64, omitsNodes: Bool = false) -> JSON {
        let name: (String, JSON?) = ("action", .text(action.rawValue))
        if omitsNodes, !action.removes { return .object([name]) }
        return .object([
            name, ("node", node.json(nowMilliseconds: now, showsValue: !action.removes)),
            ("prevNode", previous?.json(nowMilliseconds: now)),
        ])
    }
}

extension Node {
    func json(nowMilliseconds now: Int64, showsValue: Bool = true, children: [JSON] = []) -> JSON {
        .object([
            ("key", path.isRoot ? nil : .text(path.bytes.text)),
            ("value", showsValue && !isDirectory ? .text(value.text) : nil),
            ("dir", isDirectory ? .true : nil),
            ("expiration", lifetime.map { .time(milliseconds: $0.endMilliseconds) }),
            ("ttl", lifetime.map { .number($0.shownSeconds(nowMilliseconds: now)) }),
            ("nodes", children.isEmpty ? nil : .list(children)),
            ("modifiedIndex", path.isRoot ? nil : .number(modifiedIndex)),
            ("createdIndex", path.isRoot ? nil : .number(createdIndex)),
        ])
    }
}

extension JSON {
    /// A time since 1970, in the form of RFC 3339.
    static func time(milliseconds: Int64) -> JSON {
        let date = Date(timeIntervalSince1970: Double(milliseconds) / 1000)
        return .text(Date.ISO8601FormatStyle(includingFractionalSeconds: true).format(date))
    }
}

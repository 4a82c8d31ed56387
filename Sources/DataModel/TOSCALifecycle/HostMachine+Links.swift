/// Keeps one link for each relationship and each started instance of its other end. The source links first and unlinks
/// first, so the order is `add_target`, `add_source`, and later `remove_target`, `remove_source`, `stop`.
extension HostMachine {
    /// Returns the instances of the other end; nil while that is not known. Nodes of one host meet within an instance.
    private func others(_ end: HostPlan.End) -> [HostRecord]? {
        end.otherHost == identity.instance.component ? [record] : peers?.all(of: end.otherHost)
    }

    private func isLinkedBack(_ peer: HostRecord, _ end: HostPlan.End) -> Bool {
        peer.links[end.otherName]?.contains(identity.id) == true
    }

    private func title(_ operation: String, _ link: Journal.Link) -> String {
        "\(operation) of \(link.end.relationship) for \(link.peer.shortName)"
    }

    /// The links that should exist and do not.
    private var wantedLinks: [Journal.Link] {
        plan.ends.filter { $0.keepsLinks && started.contains($0.node) }.flatMap { end in
            let linked = Set(journal.links.filter { $0.end.name == end.name }.map(\.peer.id))
            return (others(end) ?? []).filter { peer in
                !linked.contains(peer.id) && peer.hasStarted(end.otherNode) && !peer.withdrawn.contains(end.otherNode)
                    && (end.isSource || peer.isContainer || isLinkedBack(peer, end))
            }.map { Journal.Link(end: end, peer: $0.withoutProgress) }
        }
    }

    var missingLink: Journal.Link? {
        wantedLinks.first { link in link.end.add.flatMap { missingValue(for: $0, link: link) } == nil }
    }

    /// Says which link is incomplete, so that a host is not ready before its targets know of it.
    var awaitedLink: String? {
        if let link = wantedLinks.first(where: \.end.isSource) { return "the inputs of \(title("add_target", link))" }
        for link in journal.links where link.end.isSource {
            guard let peer = present(link), peer.links[link.end.otherName] != nil else { continue }
            if !isLinkedBack(peer, link.end) { return "add_source of \(link.end.relationship) on \(peer.shortName)" }
        }
        return nil
    }

    private func present(_ link: Journal.Link) -> HostRecord? { others(link.end)?.first { $0.id == link.peer.id } }

    func isObsolete(_ link: Journal.Link) -> Bool {
        guard plan.ends.contains(link.end) else { return true }
        guard started.contains(link.end.node), others(link.end) != nil else { return false }
        guard let peer = present(link) else { return true }
        guard !peer.isContainer else { return false }
        return link.end.isSource ? peer.withdrawn.contains(link.end.otherNode) : !isLinkedBack(peer, link.end)
    }

    /// Whether a source on another host is still linked to the node, or is stopping too and has not finished.
    func isStillUsed(_ node: String) -> Bool {
        plan.ends.contains { end in
            guard !end.isSource, end.node == node, end.otherHost != identity.instance.component else { return false }
            return (others(end) ?? []).contains { peer in
                let state = peer.values[HostRecord.Key.state(end.otherNode)]?.text
                return (state == "started" || state == "stopping")
                    && (isLinkedBack(peer, end) || peer.withdrawn.contains(end.otherNode))
            }
        }
    }

    /// Returns the link with the other end's present values.
    private func refreshed(_ link: Journal.Link) -> Journal.Link {
        var link = link
        link.peer = present(link)?.withoutProgress ?? link.peer
        link.facts = [link.end.add, link.end.change].compactMap { $0 }.reduce(into: [:]) { [link] all, script in
            all.merge(facts(of: script, link: link)) { first, _ in first }
        }
        return link
    }

    func hasChanged(_ link: Journal.Link) -> Bool {
        link.failure == nil && started.contains(link.end.node) && present(link)?.hasStarted(link.end.otherNode) == true
            && refreshed(link).facts.contains { link.facts[$0.key] ?? $0.value != $0.value }
    }

    mutating func add(_ link: Journal.Link) -> Action? {
        journal.links.append(refreshed(link))
        return run(
            link.end.isSource ? "add_target" : "add_source", link.end.add, at: journal.links.count - 1, isNew: true)
    }

    /// Runs `target_changed`. Without that script the link is removed, and then added with the new values.
    mutating func follow(_ index: Int) -> Action? {
        guard let script = journal.links[index].end.change else { return unlink(index) }
        journal.links[index] = refreshed(journal.links[index])
        return run("target_changed", script, at: index, isNew: false)
    }

    mutating func unlink(_ index: Int) -> Action? {
        let link = journal.links.remove(at: index)
        if problem == link.failure { problem = nil }
        guard let script = link.end.remove else { return nil }
        unlinking = link
        let operation = link.end.isSource ? "remove_target" : "remove_source"
        return begin(title(operation, link), script, on: link.end.node, for: .undo, link: link)
    }

    private mutating func run(_ operation: String, _ script: Script?, at index: Int, isNew: Bool) -> Action? {
        guard let script else { return nil }
        let link = journal.links[index]
        journal.links[index].failure = "\(title(operation, link)) \(Self.cutOff)"
        return begin(
            title(operation, link), script, on: link.end.node, for: .link(index: index, isNew: isNew), link: link)
    }
}

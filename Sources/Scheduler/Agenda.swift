/// Knows which assemblies need a look, so that a round costs nothing for those at rest.
struct Agenda: Sendable {
    /// The assemblies that are due, in the order of their turns.
    private var queue: [String] = []
    private var queued: Set<String> = []
    private var alarms: [String: Int64] = [:]
    /// A lower bound of the times in `alarms`.
    private var firstAlarm: Int64?
    /// The assemblies with an instance that found no node.
    private var waitingForCapacity: Set<String> = []
    /// The assemblies that may be waiting for any node.
    private var restless: Set<String> = []
    /// The nodes that each assembly's keys name, and the other way round.
    private var followed: [String: Set<String>] = [:]
    private var followers: [String: Set<String>] = [:]
    private var roomCheckAt: Int64?
    private var lastRoomCheck = Int64.min / 2

    /// The next moment at which an assembly may become due by itself.
    var wakeAt: Int64? { [firstAlarm, roomCheckAt].compactMap(\.self).min() }

    func isDue(_ name: String) -> Bool { queued.contains(name) }

    mutating func add(_ name: String) { if queued.insert(name).inserted { queue.append(name) } }

    mutating func addFirst(_ name: String) {
        if !queued.insert(name).inserted { queue.removeAll { $0 == name } }
        queue.insert(name, at: 0)
    }

    /// Removes and returns the first due assembly that is not busy.
    mutating func next(skipping busy: Set<Step.Subject>) -> String? {
        guard let index = queue.firstIndex(where: { !busy.contains(.assembly($0)) }) else { return nil }
        return queued.remove(queue.remove(at: index))
    }

    /// Records what an assembly waits for, besides a change of its keys.
    mutating func wait(_ name: String, until moment: Int64?, forRoom: Bool) {
        alarms[name] = moment
        if let moment { firstAlarm = min(firstAlarm ?? moment, moment) }
        if forRoom { waitingForCapacity.insert(name) } else { waitingForCapacity.remove(name) }
    }

    /// Records the nodes whose changes make an assembly due. An assembly that is not at rest is due at a change of any node.
    mutating func follow(_ nodes: Set<String>, for name: String, isAtRest: Bool) {
        if isAtRest { restless.remove(name) } else { restless.insert(name) }
        let former = followed[name] ?? []
        guard former != nodes else { return }
        for node in former.symmetricDifference(nodes) { followers.set(node, name, isPresent: nodes.contains(node)) }
        followed[name] = nodes.isEmpty ? nil : nodes
    }

    /// Queues the assemblies that a change of these nodes concerns.
    mutating func add(concernedBy nodes: Set<String>) {
        guard !nodes.isEmpty else { return }
        var names = restless
        for node in nodes { names.formUnion(followers[node] ?? []) }
        for name in names.subtracting(queued).sorted() { add(name) }
    }

    /// Schedules a look at the assemblies that wait for capacity. The more there are, the rarer the looks.
    mutating func checkRoom(at moment: Int64) {
        guard !waitingForCapacity.isEmpty else { return }
        roomCheckAt = min(roomCheckAt ?? .max, max(moment, lastRoomCheck + 2 * Int64(waitingForCapacity.count - 1)))
    }

    /// Queues the assemblies whose time has come.
    mutating func advance(to now: Int64) {
        if let moment = roomCheckAt, moment <= now {
            (roomCheckAt, lastRoomCheck) = (nil, now)
            for name in waitingForCapacity.sorted() { add(name) }
        }
        guard let moment = firstAlarm, moment <= now else { return }
        for (name, _) in alarms.filter({ $0.value <= now }).inOrder {
            alarms[name] = nil
            add(name)
        }
        firstAlarm = alarms.values.min()
    }
}

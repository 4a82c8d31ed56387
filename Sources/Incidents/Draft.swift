import LaunchModel
import Scheduler

/// Gathers the incidents and the messages of one transaction.
///
/// The messages follow from the difference between an incident's state and what each channel was told. So an incident with
/// more channels than a transaction holds is told in several.
struct Draft {
    let now: Timestamp
    private(set) var nextNumber: Int
    private let book: IncidentView
    private let channels: [(key: Channel.ID, value: Channel)]
    private var draft = Step(.incidents)
    private var bytes = 0
    private var touched: Set<Int> = []

    init(_ book: IncidentView, now: Timestamp) {
        self.book = book
        self.now = now
        channels = book.channels.inOrder
        nextNumber = book.highestNumber + 1
        draft.compares = [.init(key: IncidentKeys.incident(nextNumber), modRevision: 0)]
    }

    var step: Step? { draft.puts.isEmpty && draft.deletes.isEmpty ? nil : draft }

    private var hasRoom: Bool {
        max(draft.puts.count + draft.deletes.count, draft.compares.count) < Step.maximumOperations - 2
            && bytes < Step.maximumBytes
    }

    /// Writes an incident with the messages that are due, unless nothing has changed.
    ///
    /// - Parameters:
    ///   - old: nil for a new incident.
    ///   - predecessor: the subject's former incident, which nobody may have opened again meanwhile.
    mutating func write(_ wanted: Incident, over old: IncidentView.Entry?, after predecessor: IncidentView.Entry? = nil)
    {
        guard hasRoom, !touched.contains(wanted.number) else { return }
        var incident = wanted
        queueMessages(about: &incident)
        guard incident != old?.incident else { return }
        touched.insert(incident.number)
        put(IncidentKeys.incident(incident.number), incident.json(keepingUnknownFieldsOf: old?.json))
        if let known = old ?? predecessor {
            draft.compares.append(.init(key: IncidentKeys.incident(known.incident.number), modRevision: known.revision))
        }
        if old == nil { nextNumber += 1 }
    }

    private mutating func queueMessages(about incident: inout Incident) {
        let listeners = channels.filter { $0.value.hears(incident, as: $0.key) }
        let names = Set(listeners.map(\.key.description))
        incident.told = incident.told.filter { names.contains($0.key) }
        let (mailing, before) = (incident.mailings &+ 1, incident)
        for (id, _) in listeners where hasRoom {
            guard let event = event(about: before, for: id) else { continue }
            let report = IncidentReport(before, at: now) { id.organisation == nil || id.organisation == $0 }
            let name = "\(incident.number)-\(mailing)"
            let delivery = Delivery(
                id: "msg_\(incident.openedAt.milliseconds)-\(name)_\(id.organisation ?? "")_\(id.name)", event: event,
                time: now,
                incident: report)
            put(IncidentKeys.outbox(id) + name, delivery.json)
            incident.told[id.description] = event == .closed ? nil : now
            incident.mailings = mailing
        }
    }

    /// A silence holds back everything but the end of an incident that a channel has heard of.
    private func event(about incident: Incident, for id: Channel.ID) -> Delivery.Event? {
        let last = incident.told[id.description]
        guard incident.isOpen(for: id.organisation) else { return last == nil ? nil : .closed }
        if incident.isSilenced(at: now) { return nil }
        guard let last else { return .opened }
        return incident.needsReminder(after: last, at: now) ? .reminder : nil
    }

    /// Deletes each owner's oldest closed incidents.
    mutating func prune() {
        let ended = book.incidents.inOrder.map(\.value).filter { !$0.incident.isOpen && $0.incident.told.isEmpty }
        for (_, own) in Dictionary(grouping: ended, by: { $0.incident.finding.organisation ?? "" }).inOrder {
            for entry in own.dropLast(IncidentPlanner.mostClosed)
            where hasRoom && !touched.contains(entry.incident.number) {
                let key = IncidentKeys.incident(entry.incident.number)
                draft.compares.append(.init(key: key, modRevision: entry.revision))
                draft.deletes.append(.key(key))
            }
        }
    }

    private mutating func put(_ key: String, _ value: [UInt8]) {
        draft.puts.append(.init(key: key, value: value))
        bytes += value.count
    }
}

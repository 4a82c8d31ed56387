/// The changes of each revision of a store. It judges a list that is followed by a watch from the list's header, which is how
/// a client keeps a copy of the keys.
///
/// The list must be the state at its header's revision, in however many parts it came. The events must be the later changes,
/// each once and in order. The copy is then the true state after each revision. `KeyValueHistory` judges the changes
/// themselves, and whether the list was recent enough.
public struct ChangeLog: Sendable {
    /// A change, and the revision that made it.
    public struct Event: Sendable, Hashable {
        public var revision: Int64
        public var change: KeyValueModel.Change

        public init(_ change: KeyValueModel.Change, at revision: Int64) {
            self.revision = revision
            self.change = change
        }
    }

    private let firstRevision: Int64
    /// For each revision from the first on, all records in the order of their keys.
    private var states: [[KeyValueModel.Found]] = [[]]
    private var events: [Event] = []

    /// - Parameters:
    ///   - revision: of the empty store.
    ///   - changes: of each later revision, in the order in which a watch shows them.
    public init(revision: Int64 = 1, changes: [[KeyValueModel.Change]]) {
        firstRevision = revision
        var records: [Int: KeyValueModel.Found] = [:]
        for (revision, changes) in zip((revision + 1)..., changes) {
            for change in changes { records[change.key] = change.found }
            states.append(records.values.sorted { $0.key < $1.key })
            events += changes.map { Event($0, at: revision) }
        }
    }

    /// Returns why a list of all keys and its watch cannot be right, or nil if they are.
    ///
    /// - Parameters:
    ///   - revision: in the list's header.
    ///   - shown: the events of a watch from the next revision. It may have ended after any whole revision.
    public func objection(toList list: [KeyValueModel.Found], at revision: Int64, thenWatch shown: [Event]) -> String? {
        let lastRevision = firstRevision + Int64(states.count - 1)
        guard (firstRevision...lastRevision).contains(revision) else {
            return "its header names revision \(revision), outside \(firstRevision) to \(lastRevision)"
        }
        guard states[Int(revision - firstRevision)] == list else {
            let header = "its header names revision \(revision), but"
            guard let position = states.lastIndex(of: list) else {
                return "\(header) its keys are of no single revision"
            }
            return "\(header) it has the keys of revision \(firstRevision + Int64(position))"
        }
        return objection(toWatch: shown, after: revision)
    }

    private func objection(toWatch shown: [Event], after revision: Int64) -> String? {
        var due = events.drop { $0.revision <= revision }
        for event in shown {
            guard let position = events.firstIndex(of: event) else {
                return "its watch shows \(Self.describe(event)), which did not happen"
            }
            if position < due.startIndex { return "its watch repeats \(Self.describe(event))" }
            if position > due.startIndex { return "its watch misses \(Self.describe(due[due.startIndex]))" }
            due.removeFirst()
        }
        if let next = due.first, next.revision == shown.last?.revision {
            return "its watch misses \(Self.describe(next))"
        }
        return nil
    }

    private static func describe(_ event: Event) -> String {
        "the change of key \(event.change.key) at revision \(event.revision)"
    }
}

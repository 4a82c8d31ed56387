import Foundation
import LaunchModel
import Operations

/// An entry of an assembly's timeline.
public struct TimelineEntry: Codable, Hashable, Sendable {
    public enum Kind: String, Codable, Sendable, CaseIterable {
        case revision, decision, health, end, placement, request, state
    }

    /// `act` marks the deed of a person or a policy.
    public enum Tone: String, Codable, Sendable, CaseIterable { case good, bad, act, plain }

    /// Unique, and sorts by time.
    public var id: String
    public var assembly: String
    public var time: Timestamp
    public var kind = Kind.state
    public var tone = Tone.plain
    public var text: String
    public var by: String?
    public var verified: Bool?
    public var revision: Int?
    public var changes: [FieldChange]?
    public var instance: InstanceID?
    public var node: String?
    public var lastLines: [String]?

    fileprivate init(of assembly: String, at time: Timestamp, tag: String, _ text: String) {
        id = "\(time.milliseconds)-\(assembly)-\(tag)"
        self.assembly = assembly
        self.time = time
        self.text = text
    }

    /// Takes an engine's sentence apart. Stored events have no kind; an unknown sentence stays whole, as a `state`.
    init(_ event: AssemblyEvent, of assembly: String, sequence: Int) {
        self.init(of: assembly, at: event.time, tag: String(Keys.event(assembly, sequence).suffix(10)), event.text)
        (instance, node) = (event.instance, event.node)
        let subject = "\(instance?.description ?? "") on \(node ?? "")"
        // These two quote a component, which must not be able to name a person.
        if text.hasPrefix("\(subject) has ended (") {
            (kind, tone) = (.end, .bad)
            lastLines = cutText(at: text.range(of: "; its last lines: "))?.components(separatedBy: " | ")
        } else if text.hasPrefix("\(subject) is unhealthy") || text.hasPrefix("changes of health") {
            (kind, tone) = (.health, .bad)
        } else {
            classify(in: event.state)
        }
    }

    private mutating func classify(in state: AssemblyState) {
        let isError = state == .preerror || state == .posterror
        revision = text.hasPrefix("revision ") ? Int(text.dropFirst(9).prefix { $0 != ":" }) : nil
        if text.hasPrefix("it was launched") { revision = 1 }
        if let revision {
            (kind, tone) = (.revision, text.hasPrefix("revision \(revision): the update has failed") ? .bad : .act)
        } else if text.hasPrefix("policy ") {
            (kind, tone) = (.decision, .act)
        } else if text.hasPrefix("request to ") {
            (kind, tone) = (.request, .act)
        } else if text.hasPrefix("placed: ") || text.contains(" is taken off ") || (node != nil && Self.isArrival(text))
        {
            kind = .placement
        } else {
            tone = isError ? .bad : state == .running && instance == nil ? .good : .plain
        }
        guard tone != .bad, kind != .decision, text.hasSuffix(")"),
            let person = cutText(at: text.range(of: " (asked by ", options: .backwards))?.dropLast()
        else { return }
        let doubt = ", unverified"
        (by, verified) =
            person.hasSuffix(doubt) ? (String(person.dropLast(doubt.count)), false) : (String(person), true)
        // The engine tells of a start only by naming the places again.
        if kind == .placement { text = "it is started, and \(text)" }
        if kind != .revision { (kind, tone) = (.request, .act) }
    }

    /// Ends the text before a separator, and returns the part after it.
    private mutating func cutText(at separator: Range<String.Index>?) -> String? {
        guard let separator else { return nil }
        defer { text = String(text[..<separator.lowerBound]) }
        return String(text[separator.upperBound...])
    }

    /// Whether an event's sentence says that its instance has come to its node.
    static func isArrival(_ text: String) -> Bool {
        [" is placed on ", " is moved from ", " is moved to ", " is started on ", " beside its run on "]
            .contains { text.contains($0) }
    }
}

extension AssemblySnapshot {
    func moments(last count: Int = .max) -> [TimelineEntry] {
        events(last: count).map { TimelineEntry($0.event, of: assembly.name, sequence: $0.sequence) }
    }

    /// Returns the events, together with the revisions and ends that have no event or have lost it, in no order.
    public func timeline() throws -> [TimelineEntry] {
        try entry.memo.value("timeline") {
            var moments = moments()
            try addRevisions(to: &moments)
            try addLastEnds(to: &moments)
            return moments
        }
    }

    private func addRevisions(to moments: inout [TimelineEntry]) throws {
        for revision in try history() {
            guard let note = revision.note else { continue }
            let index = moments.firstIndex { $0.revision == revision.revision } ?? moments.count
            if index == moments.count {
                let text = "revision \(note.number): \(note.cause)" + (note.reason.map { ": \($0)" } ?? "")
                var moment = TimelineEntry(of: assembly.name, at: note.time, tag: "r\(revision.revision)", text)
                (moment.kind, moment.tone) = (.revision, note.cause == .failure ? .bad : .act)
                moments.append(moment)
            }
            (moments[index].revision, moments[index].changes) = (revision.revision, revision.changes)
            if note.cause != .failure {
                (moments[index].by, moments[index].verified) = (note.by, note.verified == true)
            }
        }
    }

    /// The engine thins out the ends of an instance that keeps failing, and quotes only five lines.
    private func addLastEnds(to moments: inout [TimelineEntry]) throws {
        for place in try detail().instances {
            guard let node = place.node, let report = place.report, let end = report.lastEnd,
                end.lastLines != nil || [.completed, .failed, .waiting].contains(report.state)
            else { continue }
            let isTold = assembly.record?.notes?.told?["\(place.instance)@\(report.token) end"] == end.time
            if isTold,
                let index = moments.lastIndex(where: {
                    $0.kind == .end && $0.instance == place.instance && $0.node == node
                })
            {
                moments[index].lastLines = end.lastLines
                continue
            }
            let text = "\(place.instance) on \(node) has ended (\(end.text))"
            var moment = TimelineEntry(of: assembly.name, at: end.time, tag: "\(place.instance)@\(node)", text)
            (moment.kind, moment.tone) = (.end, report.state == .completed ? .good : .bad)
            (moment.instance, moment.node, moment.lastLines) = (place.instance, node, end.lastLines)
            moments.append(moment)
        }
    }
}

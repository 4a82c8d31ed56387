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
    /// The cause of ``text``.
    public var cause: Cause?

    fileprivate init(of assembly: String, at time: Timestamp, tag: String, _ cause: Cause) {
        id = "\(time.milliseconds)-\(assembly)-\(tag)"
        self.assembly = assembly
        self.time = time
        self.cause = cause
        text = cause.fact
        lastLines = cause.kind == .ended ? cause.lastLines : nil
    }

    init(_ stored: AssemblyEvent, of assembly: String, sequence: Int) {
        let event = stored.typed
        let cause = event.cause ?? Cause(text: event.text)
        self.init(of: assembly, at: event.time, tag: String(Keys.event(assembly, sequence).suffix(10)), cause)
        instance = event.instance
        node = event.node
        by = event.by
        verified = event.verified
        (kind, tone) = Self.classify(cause, in: event)
        if kind == .revision { revision = cause.revision ?? 1 }
        guard by != nil, kind != .revision else { return }
        // The engine has no event for a start, only another `placed` event with a caller. So add that the assembly was
        // started.
        if cause.kind == .placed { text = "it is started, and \(text)" }
        (kind, tone) = (.request, .act)
    }

    private static func classify(_ cause: Cause, in event: AssemblyEvent) -> (Kind, Tone) {
        switch cause.kind {
        case .ended, .runFailed, .runTimedOut, .runLost: (.end, .bad)
        case .unhealthy, .healthSummary: (.health, .bad)
        case .launched, .updated, .scaled, .policiesChanged, .rolledBack, .updateCancelled: (.revision, .act)
        case .restartOrdered: (.revision, .act)
        case .updateFailed, .routePasswordRepaired: (.revision, .bad)
        case .policyDecision, .policyScales, .policyRestarts, .policyReplaces, .policyGivesUp, .policyHealed,
            .policyWaits:
            (.decision, .act)
        case .requested: (.request, .act)
        case .placed, .unassigned, .waitsForMachine: (.placement, .plain)
        case _ where cause.isArrival: (.placement, .plain)
        case _ where event.state == .preerror || event.state == .posterror: (.state, .bad)
        default: (.state, event.state == .running && event.instance == nil ? .good : .plain)
        }
    }
}

extension Cause {
    /// Whether this event says that its instance has come to its node.
    var isArrival: Bool { [.assigned, .moved, .startedBeside, .rescued, .rescuedBeside].contains(kind) }
}

extension AssemblySnapshot {
    func moments(last count: Int = .max) -> [TimelineEntry] {
        events(last: count).map { TimelineEntry($0.event, of: assembly.name, sequence: $0.sequence) }
    }

    /// Returns the events, unsorted, plus an entry for each revision and each last exit whose event was never written or was
    /// trimmed.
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
                let cause = note.cause == .launch ? Cause.launched : note.announcement
                var moment = TimelineEntry(of: assembly.name, at: note.time, tag: "r\(revision.revision)", cause)
                (moment.kind, moment.tone) = (.revision, note.cause == .failure ? .bad : .act)
                moments.append(moment)
            }
            (moments[index].revision, moments[index].changes) = (revision.revision, revision.changes)
            if note.cause != .failure {
                (moments[index].by, moments[index].verified) = (note.by, note.verified == true)
            }
        }
    }

    /// Adds each instance's last exit from its agent's report, or puts the report's log lines into the event for that exit.
    /// The events alone are not enough: the engine records only some exits of an instance that keeps failing, and quotes
    /// only five log lines.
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
            let cause = Cause.ended(instance: place.instance, node: node, detail: end.text)
            var moment = TimelineEntry(of: assembly.name, at: end.time, tag: "\(place.instance)@\(node)", cause)
            (moment.kind, moment.tone) = (.end, report.state == .completed ? .good : .bad)
            (moment.instance, moment.node, moment.lastLines) = (place.instance, node, end.lastLines)
            moments.append(moment)
        }
    }
}

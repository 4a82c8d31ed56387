import LaunchModel
import Scheduler

/// Opens an incident for each symptom that lasts, closes it when the symptom has gone, and queues the messages.
///
/// It keeps only waiting times, so a new leader begins those again and goes on from the store. Each step compares the key
/// of the next number and the incidents that it changes, so no fault is opened twice, whichever answers get lost.
package struct IncidentPlanner: Sendable {
    /// The history of one subject's symptom, as this leader has observed it.
    private struct Episode {
        /// The share of its patience that the symptom has used, in millionths. Short gaps do not reset it.
        var share: Int64 = 0
        /// The patience of the symptom at the last look; nil if it was absent.
        var patience: Symptom.Patience?
        var lastSeen: Int64
    }

    /// Times in units. An incident closes after `quiet` without its symptom. If that returns within `relapse`, the same
    /// incident opens again, and then needs as long to close. A symptom without an incident is forgotten after `memory`.
    private enum Units {
        static let quiet: Int64 = 3
        static let memory: Int64 = 15
        static let relapse: Int64 = 45
    }

    private static let whole: Int64 = 1_000_000
    private static let mostCauseBytes = 16 << 10

    /// Each organisation, and the cluster, keeps this many closed incidents.
    package static let mostClosed = 100

    /// The milliseconds of ``Symptom/Patience/brief``.
    private let unit: Int64
    private let hide: @Sendable (_ text: String, _ assembly: String) -> String
    private var episodes: [String: Episode] = [:]
    private var lastLook: Int64?

    /// - Parameter hide: takes an assembly's secrets out of a text.
    package init(unit: Int64, hide: @escaping @Sendable (_ text: String, _ assembly: String) -> String) {
        self.unit = max(1, unit)
        self.hide = hide
    }

    /// Returns the next transaction; nil if there is nothing to write. Work that does not fit is left for the next call.
    package mutating func plan(_ symptoms: [String: Symptom], _ book: IncidentView, at now: Planner.Time) -> Step? {
        let latest = book.latest
        observe(symptoms, latest, at: now.uptime)
        var draft = Draft(book, now: now.wall)
        for (_, entry) in book.incidents.inOrder where entry.incident.isOpen || !entry.incident.told.isEmpty {
            draft.write(following(entry.incident, symptoms[entry.incident.subject], at: now), over: entry)
        }
        for (subject, symptom) in symptoms.inOrder
        where latest[subject]?.incident.isOpen != true && episodes[subject]?.share ?? 0 >= Self.whole {
            open(subject, symptom, after: latest[subject], in: &draft)
        }
        draft.prune()
        return draft.step
    }

    private mutating func observe(
        _ symptoms: [String: Symptom], _ latest: [String: IncidentView.Entry], at uptime: Int64
    ) {
        // Nothing is known about a time in which the engine did not look.
        let elapsed = min(uptime - (lastLook ?? uptime), unit)
        lastLook = uptime
        let open = Set(latest.filter(\.value.incident.isOpen).keys)
        for subject in open.union(symptoms.keys).union(episodes.keys) {
            var episode = episodes[subject] ?? Episode(lastSeen: uptime)
            let patience = symptoms[subject]?.patience
            if let patience {
                episode.lastSeen = uptime
                if patience == .immediate {
                    episode.share = Self.whole
                } else if patience != .endless, let before = episode.patience {
                    episode.share += elapsed * Self.whole / (max(patience, before).rawValue * unit)
                }
            }
            episode.patience = patience
            if open.contains(subject) { episode.share = 0 }
            let isForgotten = !open.contains(subject) && uptime - episode.lastSeen >= Units.memory * unit
            episodes[subject] = isForgotten ? nil : episode
        }
    }

    private func open(_ subject: String, _ symptom: Symptom, after last: IncidentView.Entry?, in draft: inout Draft) {
        let now = draft.now
        if let last, let end = last.incident.closedAt, now.milliseconds - end.milliseconds < Units.relapse * unit {
            var incident = last.incident
            incident.finding = shown(symptom)
            (incident.recoveredAt, incident.closedAt, incident.reopenedAt) = (nil, nil, now)
            incident.relapses &+= 1
            return draft.write(incident, over: last)
        }
        var incident = Incident(number: draft.nextNumber, subject: subject, finding: shown(symptom), openedAt: now)
        for (index, step) in incident.finding.steps.enumerated() where step.action == .noteLoss {
            incident.finding.steps[index].incident = incident.number
        }
        if let last, last.incident.isSilenced(at: now) {
            incident.silencedUntil = last.incident.silencedUntil
            incident.silencedBy = last.incident.silencedBy
        }
        draft.write(incident, over: nil, after: last)
    }

    /// Returns an incident as it should be now. Its finding is replaced only when the fault has changed, so a lasting fault
    /// costs no writes.
    private func following(_ old: Incident, _ symptom: Symptom?, at now: Planner.Time) -> Incident {
        var incident = old
        guard incident.isOpen else { return incident }
        guard let symptom else {
            incident.recoveredAt = incident.recoveredAt ?? now.wall
            let quiet = (incident.relapses == 0 ? Units.quiet : Units.relapse) * unit
            if now.uptime - (episodes[incident.subject]?.lastSeen ?? now.uptime) >= quiet {
                incident.closedAt = now.wall
            }
            return incident
        }
        incident.recoveredAt = nil
        incident.finding.affected = Self.fairShare(of: incident.finding.affected + symptom.finding.affected)
        for (index, each) in incident.finding.affected.enumerated() {
            incident.finding.affected[index].hasRecovered = !symptom.dependants.contains(each.assembly)
        }
        // Keep the stored finding of lost backups: its facts never change, and its advice already has the incident's number.
        guard symptom.patience <= .slow, symptom.finding.kind != .backupsLost else { return incident }
        let isWorse = symptom.finding.gravity > old.finding.gravity && symptom.patience <= .brief
        if isWorse { incident.told = incident.told.mapValues { _ in Timestamp(milliseconds: 0) } }
        let isReminded =
            !incident.isSilenced(at: now.wall)
            && incident.told.values.contains { incident.needsReminder(after: $0, at: now.wall) }
        // The causes of these kinds change only with a new attempt or a moved instance, so each change is stored. Other
        // causes count seconds and restarts, and storing each change would cost constant writes.
        let steady: [Incident.Kind] = [
            .jobFailed, .backupFailed, .drillFailed, .nodeLost, .controllerFailing, .wayBroken, .networkBroken,
            .gitFailed, .pushFailed, .memberSick,
        ]
        let isSteady = steady.contains(symptom.finding.kind)
        if isWorse || isReminded || isSteady {
            let affected = incident.finding.affected
            incident.finding = shown(symptom)
            incident.finding.affected = affected
            // The last log lines of a failed job or release are looked up only once, so keep them while the cause is the
            // same.
            if incident.finding.lastLines == nil, incident.finding.cause == old.finding.cause {
                incident.finding.lastLines = old.finding.lastLines
            }
        }
        return incident
    }

    /// Returns the finding to store. A worker writes parts of its cause, and must not make the record huge or unreadable.
    private func shown(_ symptom: Symptom) -> Incident.Finding {
        var finding = redacted(symptom)
        finding.affected = Self.fairShare(of: finding.affected)
        let json = finding.cause.json
        guard json.count > Self.mostCauseBytes || (try? Cause(json: json)) == nil else { return finding }
        finding.cause = Cause(text: finding.cause.fact.shortened)
        finding.steps = symptom.assembly.map { [NextStep(.explain, assembly: $0)] } ?? []
        return finding
    }

    /// Returns a finding without secrets, and without the instances of other assemblies.
    private func redacted(_ symptom: Symptom) -> Incident.Finding {
        var finding = symptom.finding
        guard let assembly = symptom.assembly else { return finding }
        func lines(_ all: [String]?) -> [String]? { all?.suffix(10).map { hide($0, assembly).shortened } }
        finding.lastLines = lines(finding.lastLines ?? finding.cause.chain.lazy.compactMap(\.lastLines).first)
        finding.cause = finding.cause.map { part in
            if part.holder?.assembly != assembly { part.holder = nil }
            part.detail = part.detail.map { hide($0, assembly) }
            part.text = part.text.map { ReleasedSentences.hidingHolders(in: hide($0, assembly)) { $0 == assembly } }
            part.lastLines = lines(part.lastLines)
        }
        return finding
    }

    /// Keeps each assembly once, and only the first ones of each organisation.
    private static func fairShare(of all: [Incident.Affected]) -> [Incident.Affected] {
        var kept: [String: Set<String>] = [:]
        return all.filter {
            kept[$0.organisation, default: []].count < Examination.mostAffected
                && kept[$0.organisation, default: []].insert($0.assembly).inserted
        }
    }
}

extension Incident.Finding {
    /// The severity. The channels get another message about an open incident when this rises.
    fileprivate var gravity: Int {
        if [.outOfDiskSpace, .outOfInodes, .certificateExpired].contains(cause.kind) { return 2 }
        return kind == .degraded ? 0 : 1
    }
}

extension Incident {
    /// A channel hears of an open incident again after a day, and when a silence ends.
    func needsReminder(after last: Timestamp, at now: Timestamp) -> Bool {
        now.milliseconds - last.milliseconds >= 86_400_000 || silencedUntil.map { last < $0 && $0 <= now } == true
    }
}

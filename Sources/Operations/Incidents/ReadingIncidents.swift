import EtcdClient
import Incidents
import LaunchModel
import Refusals

extension IncidentView {
    /// Returns the incidents that a reader may see, the newest first.
    package func reports(for reader: Reader, all: Bool) -> [IncidentReport] {
        let now = Timestamp.now
        return incidents.values.map(\.incident).filter { (all || $0.isOpen) && reader.sees($0) }
            .sorted { $0.number > $1.number }.map { IncidentReport($0, at: now, sees: reader.sees) }
    }

    /// An incident of another organisation looks like one that does not exist.
    package func entry(_ id: Int, for reader: Reader) throws(OperationError) -> Entry {
        if let entry = incidents[id], reader.sees(entry.incident) { return entry }
        throw OperationError(
            .notFound, "there is no incident \(id); megam incidents --all lists them",
            cause: .init(.notFound, .incident, "\(id)"))
    }
}

extension LaunchStore {
    private static let longestSilenceSeconds = 30 * 86_400

    package func incidents(all: Bool) async throws -> [IncidentReport] {
        try await book([.prefix(IncidentKeys.incidents)]).reports(for: .admin, all: all)
    }

    package func incident(_ id: Int) async throws -> IncidentReport {
        let entry = try await book([.key(IncidentKeys.incident(id))]).entry(id, for: .admin)
        return IncidentReport(entry.incident, at: .now) { _ in true }
    }

    package func silence(_ id: Int, seconds: Int) async throws -> IncidentReport {
        guard (0...Self.longestSilenceSeconds).contains(seconds) else {
            throw OperationError.field("seconds", "a silence lasts at most 30 days, and 0 ends it")
        }
        let key = IncidentKeys.incident(id)
        while true {
            let entry = try await book([.key(key)]).entry(id, for: .admin)
            var incident = entry.incident
            let now = Timestamp.now
            incident.silencedUntil =
                seconds == 0 ? nil : Timestamp(milliseconds: now.milliseconds + Int64(seconds) * 1_000)
            incident.silencedBy = seconds == 0 ? nil : caller
            let write = Transaction.if(.modRevision(.key(key), .equal, entry.revision))
                .then(.put(key, incident.json(keepingUnknownFieldsOf: entry.json)))
            if try await client.change(write, mayRepeat: true).succeeded {
                return IncidentReport(incident, at: now) { _ in true }
            }
        }
    }

    /// Removes the channels and the incidents of an organisation, so that a later one of its name inherits none.
    package func forgetIncidents(of organisation: String) async throws {
        let prefixes = [KeyKind.channel, .channelStatus, .delivery].map { $0.key(organisation) }
        _ = try await client.change(Transaction().then(prefixes.map { .delete(.prefix($0)) }), mayRepeat: true)
        while true {
            let own = try await book([.prefix(IncidentKeys.incidents)]).incidents.values.filter {
                $0.incident.concerns(organisation)
            }
            if own.isEmpty { return }
            for entry in own {
                var incident = entry.incident
                incident.finding.affected.removeAll { $0.organisation == organisation }
                let key = IncidentKeys.incident(incident.number)
                let write: Transaction.Operation =
                    incident.concerns(organisation)
                    ? .delete(.key(key)) : .put(key, incident.json(keepingUnknownFieldsOf: entry.json))
                _ = try await client.change(
                    .if(.modRevision(.key(key), .equal, entry.revision)).then(write), mayRepeat: true)
            }
        }
    }
}

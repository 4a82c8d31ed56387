import Incidents
import LaunchModel

@testable import StoreSimulation

/// Judges ``Promise/incident``, and ``Promise/truthful`` for the state `running`.
///
/// The platform can report only while an engine reaches a working store, so only such time counts.
final class OutageCheck {
    /// A lease, the health check's threshold and the engine's grace fit in here.
    private static let longestFalseState = Microseconds.seconds(60)
    /// An incident waits five minutes for instances that are only starting.
    private static let longestStart = Microseconds.seconds(400)
    private static let longestUnreportedOutage = Microseconds.seconds(90)

    private unowned let world: World
    private let records: StoredRecords
    /// Since when each application has been reported as running without a healthy run.
    private var falseSince: [Application: Microseconds] = [:]
    /// Since when each has had no healthy run and no incident, and since when not even a live one.
    private var unservedSince: [Application: Microseconds] = [:]
    private var absentSince: [Application: Microseconds] = [:]

    init(in world: World, _ records: StoredRecords) {
        self.world = world
        self.records = records
    }

    var openIncidents: [Incident] { records.values(under: IncidentKeys.incidents, as: Incident.self).filter(\.isOpen) }

    func hasIncident(_ application: Application) -> Bool {
        openIncidents.contains { incident in
            incident.finding.name == application.rawValue
                || incident.finding.affected.contains { $0.assembly == application.rawValue }
        }
    }

    func tick() {
        let canReport = canReport
        let live = world.liveRuns
        for application in Application.allCases {
            let runs = live.filter { $0.application == application }
            let isDown =
                canReport && records.wantedState(of: application) == .running && !runs.contains(where: \.isHealthy)
            let isSaidToRun = isDown && records.record(of: application)?.state == .running
            if lasts(isSaidToRun, Self.longestFalseState, since: &falseSince[application]) {
                world.fail(.truthful, "\(application) is reported as running, and has had no healthy run for a minute")
            }
            let isUnreported = isDown && !isNodeInMaintenance && !hasIncident(application)
            if lasts(isUnreported, Self.longestStart, since: &unservedSince[application])
                || lasts(isUnreported && runs.isEmpty, Self.longestUnreportedOutage, since: &absentSince[application])
            {
                world.fail(.incident, "\(application) stays down without an incident")
            }
        }
    }

    /// Planned work has half an hour before it opens an incident, and no fault of a scenario lasts so long.
    private var isNodeInMaintenance: Bool {
        guard let rollout: RollingMaintenance = records.value(Keys.rollout), rollout.state == .running,
            let step = rollout.step
        else { return false }
        return !records.has(Keys.alive(step.node))
    }

    private func lasts(_ condition: Bool, _ limit: Microseconds, since: inout Microseconds?) -> Bool {
        since = condition ? since ?? world.now : nil
        return world.now - (since ?? world.now) > limit
    }

    /// Whether the engine that leads runs, and reaches the leader of a majority without losing answers.
    private var canReport: Bool {
        let cluster = world.store.cluster
        guard let leader = cluster.leader, let name = records.value(Keys.engineStatus, as: EngineStatus.self)?.leader,
            case let host = world.machine(name), let engine = host.engine
        else { return false }
        let healthy = cluster.lives.count {
            $0 != nil && $0?.consensus.sickness == nil && $0?.pausedUntil ?? 0 <= world.now
        }
        return healthy > Machine.voters.count / 2 && world.now >= max(engine.pausedUntil, host.losesAnswersUntil)
            && world.network.joins(host, world.machine(Machine.voters[leader.place]))
    }
}

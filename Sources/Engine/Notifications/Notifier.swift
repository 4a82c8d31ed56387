import CloudModel
import Controllers
import EtcdClient
import Incidents
import IngressModel
import LaunchModel
import Logging
import Scheduler
import Timetable
import Waiting

/// Opens and closes incidents in the leading engine, and sends their messages.
///
/// ```
///   the engine's view, its own watch, StoreSurvey ──▶ Symptoms ──▶ IncidentPlanner ──▶ the store
///   the outbox in the store ──▶ NotificationDispatcher ──▶ Sender ──▶ mail, Slack, ntfy, a webhook
/// ```
///
/// A message leaves the outbox only when its receiver has accepted it, so it may arrive twice but is not lost with a leader.
package actor Notifier {
    private static let followed: [KeyRange] = [
        .prefix(IncidentKeys.root), .prefix(HostKeys.names), .key(HostKeys.entrance), .key(HostKeys.domain),
        .prefix(HostKeys.gateways), .prefix(CloudKeys.pools), .prefix(CloudKeys.statuses), .prefix(CloudKeys.machines),
        .key(OffsiteStatus.key),
    ]

    private let leading: Leading
    private let engine: String
    /// The time that a fault must last. The other times are multiples of it.
    private let unit: Duration
    private let logger: Logger
    private let courier: NotificationDispatcher
    private let start = ContinuousClock.now
    private var planner: IncidentPlanner
    private var book = IncidentView()
    private var around = Surroundings()
    private var survey: StoreSurvey?
    private var isFollowing = false
    /// The wakeup of the `ControllerBoard`, so that a controller's failure starts a round as a change of the records does.
    private var wake: Wakeup { leading.controllers.changes }
    /// The last symptoms, with the revision of the view and the moment at which they were found.
    private var seen: (symptoms: [String: Symptom], revision: Int64, at: ContinuousClock.Instant)?

    package init(
        _ leading: Leading, engine: String, after unit: Duration, environment: [String: String], logger: Logger
    ) {
        self.leading = leading
        self.engine = engine
        self.unit = unit
        self.logger = logger
        courier = NotificationDispatcher(leading, sender: Sender(environment: environment), unit: unit, logger: logger)
        planner = IncidentPlanner(unit: Int64(unit / .milliseconds(1)), hide: leading.hide)
    }

    /// Works for one leadership, until its task is cancelled.
    package func run() async {
        async let _: Void = follow()
        async let _: Void = surveyStore()
        let interval = min(.seconds(2), unit / 4)
        // The pauses stay short, because messages must go out while the store takes no writes.
        let loop = leading.controllers.loop(.incidents, wakeup: wake, retries: interval...(interval * 2))
        await loop.run { try await round(every: interval) }
        await courier.stop()
    }

    private func round(every interval: Duration) async throws -> ControlLoop.Next {
        guard isFollowing, survey != nil, let view = await leading.snapshot() else {
            return .notReady(retryAfter: interval)
        }
        let began = ContinuousClock.now
        readControllers()
        var symptoms = symptoms(in: view)
        // A large cluster in flux gets at most a tenth of a core.
        let pause = max(interval, min(unit, began.duration(to: .now) * 10))
        await addLastLines(to: &symptoms)
        var failure: (any Error)?
        do { try await record(symptoms) } catch { failure = error }
        try await courier.dispatch(book, in: DeliveryContext(view, around, survey, isRecording: failure == nil))
        if let failure { throw failure }
        return .after(isCalm ? pause + unit / 2 : pause, gap: pause)
    }

    /// True while there is nothing to watch or send, so that an idle engine can sleep longer.
    private var isCalm: Bool {
        seen?.symptoms.isEmpty == true && book.outbox.values.allSatisfy(\.isEmpty)
            && !book.channels.values.contains(where: { $0.kind == .heartbeat })
            && !book.incidents.values.contains(where: \.incident.isOpen)
    }

    private func readControllers() {
        // Read `starting` before `failures`. A controller that begins to fail in between is then in at least one of the two.
        let starting = leading.controllers.starting
        let report = ControllerReport(host: engine, failures: leading.controllers.failures)
        if report != around.engine || starting != around.startingControllers { seen = nil }
        around.engine = report
        around.startingControllers = starting
    }

    private func follow() async {
        try? await StoreFollower(leading.client, of: "the incidents", logger: logger).run { read in
            isFollowing = false
            var all: [KeyValue] = []
            for range in Self.followed { try await read.eachPage(of: range) { all += $0 } }
            let store = around.store
            (book, around) = (IncidentView(), Surroundings())
            around.store = store
            for kv in all { apply(kv, exists: true) }
            isFollowing = true
            return Self.followed
        } events: { events in
            for event in events { apply(event.kv, exists: event.kind == .put) }
        } failure: { _ in
            isFollowing = false
        }
    }

    private func apply(_ kv: KeyValue, exists: Bool) {
        let (key, json) = (kv.keyText, exists ? kv.value : nil)
        seen = nil
        wake.signal()
        switch StoreKey(key) {
        case .hosts: around.hosts.apply(key, json, at: kv.modRevision)
        case .cloud: around.clouds.apply(key, json, at: kv.modRevision)
        case .other(.offsite): around.offsite = json.flatMap { try? OffsiteStatus(json: $0) }
        case .other(.gatewayFailures): around.gateways[key] = json.flatMap { try? ControllerReport(json: $0) }
        default: book.apply(key, json, created: kv.createRevision, modified: kv.modRevision)
        }
    }

    /// The store is surveyed more often while a voter is unfit, so that a short fault is seen to end before it opens an
    /// incident.
    private var surveyPause: Duration { around.store.unfit.isEmpty ? unit : unit / 5 }

    private func surveyStore() async {
        repeat {
            let next = await StoreSurvey(leading.client, after: survey)
            if next.store != around.store { seen = nil }
            around.store = next.store
            survey = next
        } while (try? await Task.sleep(for: surveyPause)) != nil
    }

    /// Some symptoms come and go with the time alone, so even an unchanged cluster is looked at again.
    private func symptoms(in view: ClusterView) -> [String: Symptom] {
        if let seen, seen.revision == view.revision, seen.at.duration(to: .now) < unit { return seen.symptoms }
        var zones: [String: ZoneRules?] = [:]
        let symptoms = Symptoms(view, around, book, at: .now, unit: Int64(unit / .milliseconds(1))) { name in
            if zones[name] == nil { zones[name] = .some(ZoneRules.installed(name)) }
            return zones[name] ?? nil
        }
        seen = (symptoms.all, view.revision, .now)
        return symptoms.all
    }

    /// The runs of a failed job or release are gone, so only the events still have the end of their logs.
    private func addLastLines(to symptoms: inout [String: Symptom]) async {
        let fresh = symptoms.filter { $0.value.patience == .immediate && $0.value.assembly != nil }
        let latest = fresh.isEmpty ? [:] : book.latest
        for (subject, symptom) in fresh {
            let known = latest[subject]?.incident
            guard known?.isOpen != true || known?.finding.cause.time != symptom.finding.cause.time,
                let instance = symptom.finding.cause.chain.compactMap(\.instance).first,
                let events = try? await leading.client.get(.prefix(Keys.events(instance.assembly))).kvs
            else { continue }
            let newest = events.suffix(20).reversed().compactMap { try? AssemblyEvent(json: $0.value).cause }
            let own = symptom.finding.cause
            let causes =
                symptom.finding.kind == .jobFailed
                ? newest.filter { $0.time == own.time } : newest.prefix { $0.kind != .updated }.flatMap(\.chain)
            symptoms[subject]?.finding.lastLines =
                causes.first { $0.instance == instance && $0.lastLines?.isEmpty == false }?.lastLines
        }
    }

    private func record(_ symptoms: [String: Symptom]) async throws {
        let now = Planner.Time(wall: .now, uptime: Int64(start.duration(to: .now) / .milliseconds(1)))
        let before = book
        guard let step = planner.plan(symptoms, before, at: now), try await leading.commit(step) else { return }
        for put in step.puts where put.key.hasPrefix(IncidentKeys.incidents) {
            guard let incident = try? Incident(json: put.value),
                before.incidents[incident.number]?.incident.isOpen != incident.isOpen
            else { continue }
            logger.info(
                incident.isOpen ? "an incident is open" : "an incident is closed",
                metadata: [
                    "incident": "\(incident.number)", "kind": "\(incident.finding.kind.rawValue)",
                    "subject": "\(incident.subject)",
                ])
        }
    }
}

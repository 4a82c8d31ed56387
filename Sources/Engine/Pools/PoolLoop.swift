import CloudModel
import Controllers
import EtcdClient
import LaunchModel
import Logging
import MachineBoot
import PoolPlanning
import Scheduler
import Synchronization
import Voters
import Waiting

/// Follows the records of clouds and pools, plans a round after each change or answer and once a second, and acts.
actor PoolLoop {
    private let leading: Leading
    private let manager: PoolManager
    private let caller: PoolCaller
    private let entrance: PublicAddressController
    private let start = ContinuousClock.now
    private let wake = Wakeup()

    private var records = CloudView()
    /// The records have all changes up to this revision.
    private var followed: Int64 = 0
    /// The last of the loop's own writes. The next round waits until the records have it.
    private var written: Int64 = 0
    /// Nil until the records are read.
    private var planner: PoolPlanner?
    private var facts: (revision: Int64, value: ClusterFacts)?
    private var forecast: (revisions: [Int64], value: MachineForecast)?
    private var nextForecastAt: Int64 = 0
    private var seats: (readAt: Int64, value: ClusterFacts.VoterSlots?)?
    private var hasOfferedPackages = false

    init(_ leading: Leading, _ manager: PoolManager) {
        self.leading = leading
        self.manager = manager
        caller = PoolCaller(leading, manager)
        entrance = PublicAddressController(leading, caller, logger: manager.logger)
    }

    private var uptime: Int64 { (ContinuousClock.now - start).milliseconds }

    func run() async {
        await withDiscardingTaskGroup { group in
            group.addTask { await self.follow() }
            group.addTask { await self.entrance.run() }
            // The pauses stay short, because each round also looks for an ingress node that has failed.
            let loop = leading.controllers.loop(.pools, wakeup: wake, retries: .seconds(1) ... .seconds(4))
            await loop.run(first: .atChange) {
                var calls: [PoolCall] = []
                defer { for call in calls { group.addTask { await self.perform(call) } } }
                return try await round(&calls)
            }
        }
    }

    // MARK: Following the store

    private func follow() async {
        try? await StoreFollower(leading.client, of: "the pools", logger: manager.logger, pageSize: 500).run { read in
            var fresh = CloudView()
            try await read.eachPage(of: .prefix(CloudKeys.root)) { page in
                for kv in page { apply(kv, isDeleted: false, to: &fresh) }
            }
            if planner == nil {
                planner = PoolPlanner(store: String(read.clusterID, radix: 16), seed: .random(in: 0 ... .max))
            }
            records = fresh
            followed = read.revision
            wake.signal()
            return [.prefix(CloudKeys.root)]
        } events: { events in
            for event in events { apply(event.kv, isDeleted: event.kind == .delete, to: &records) }
            followed = events.last?.kv.modRevision ?? followed
            wake.signal()
        }
    }

    private nonisolated func apply(_ kv: KeyValue, isDeleted: Bool, to view: inout CloudView) {
        guard let complaint = view.apply(kv.keyText, isDeleted ? nil : kv.value, at: kv.modRevision) else { return }
        manager.logger.warning(
            "a record cannot be read, so the engine leaves its subject alone",
            metadata: ["key": "\(kv.keyText)", "reason": "\(complaint)"])
    }

    // MARK: Planning

    /// - Parameter calls: gets the calls to make, also if a write fails, because the planner waits for their answers.
    private func round(_ calls: inout [PoolCall]) async throws -> ControlLoop.Next {
        let began = uptime
        manager.figures.withLock { [records] in
            $0.pools = Array(records.pools.values)
            $0.statuses = records.statuses
            $0.machines = records.machines
        }
        guard !records.isEmpty else {
            entrance.consider(records, nil)
            return .atChange
        }
        if !hasOfferedPackages, !records.pools.isEmpty {
            hasOfferedPackages = true
            await manager.boot.servePackages(by: leading.client)
        }
        // This comes first, because reading the store's voters may wait for one that has just died.
        if let view = await leading.snapshot() { entrance.consider(records, view) }
        await readVoterSlots()
        guard let view = await leading.snapshot(), followed >= written else {
            return .notReady(retryAfter: .seconds(1))
        }
        if facts?.revision != view.revision { facts = (view.revision, ClusterFacts(view)) }
        let records = records
        let forecast = currentForecast(view)
        let now = Planner.Time(wall: .now, uptime: uptime)
        guard let facts,
            let plan = planner?.plan(records, facts.value, seats: seats?.value, forecast: forecast, at: now)
        else { return .notReady(retryAfter: .seconds(1)) }
        calls = plan.calls
        let writer = PoolWriter(leading: leading, records: records, logger: manager.logger)
        try await writer.dropOrders(plan.strayOrders)
        for write in plan.writes { try await writer.commit(write) { written = max(written, $0) } }
        // Answers come in bursts, and a large cluster must leave the CPU to the engine's planner.
        return .after(.seconds(1), gap: .milliseconds(20 + uptime - began))
    }

    /// A forecast for many waiting instances is expensive, so forecasts get at most a fifth of the time.
    private func currentForecast(_ view: ClusterView) -> MachineForecast? {
        let revisions = [view.revision, followed]
        if forecast?.revisions != revisions {
            let began = uptime
            guard began >= nextForecastAt else { return nil }
            forecast = (revisions, MachineForecast(view, records, at: .now))
            nextForecastAt = uptime + 4 * (uptime - began)
        }
        return forecast?.value
    }

    private func readVoterSlots() async {
        let lifetime: Int64 = records.machines.values.contains { $0.state == .draining } ? 500 : 10_000
        if let seats, uptime - seats.readAt < lifetime { return }
        guard !records.machines.isEmpty else { return }
        let value = (try? await VoterStatus(reading: leading.client)).map {
            ClusterFacts.VoterSlots(
                members: Set($0.voters + $0.learners), idleProxies: Set($0.idleProxies), wanted: $0.wanted,
                isRepairing: $0.repair != nil)
        }
        seats = (uptime, value)
    }

    private func perform(_ call: PoolCall) async {
        let answer = await caller.perform(call, records)
        // A retirement may have changed the voters.
        if case .retire = call.action { seats?.readAt = .min / 2 }
        planner?.hear(answer, to: call, at: uptime)
        wake.signal()
    }
}

import LaunchModel
import SecretRedaction

@testable import Scheduler

/// A secure cluster with a shop that binds a database, and the trials' driver beside each engine.
struct TrialWorld {
    /// A bug that is planted in the steps, to show that the oracle finds it.
    enum Mistake { case destroysOriginal, skipsSweep }

    static let secret = "token-of-production"
    static let tokenKey = "\(Keys.application("shop"))secrets/token"

    var cluster: SimulatedCluster
    var dice: Dice
    var mistake: Mistake?
    /// The driver makes no rounds.
    var isPaused = false
    var electsLeaders = false
    /// Trials last for hours, so their clock can be set ahead of the cluster's.
    var skippedMilliseconds: Int64 = 0
    var commandEnd = TrialPlanner.CommandEnd(code: 0)
    /// The size that the shop's backup has read.
    var savedSize = ScriptedMachine.restoredSize
    /// The keys that a trial's step has changed, although they are not its own.
    private(set) var complaints: [String] = []
    private var onTheirWay: [(step: Step, at: Int64)] = []
    private var lastID: UInt32 = 0

    init(seed: UInt64 = 1, hasBackup: Bool = true) {
        cluster = SimulatedCluster(seed: seed, nodes: 3)
        dice = Dice(seed: ~seed)
        cluster.isCalm = true
        for index in cluster.agents.indices {
            cluster.agents[index].addContainerEngine()
            cluster.agents[index].addTrialWalls()
        }
        cluster.secure()
        let record = SecretRecord(organisation: Ownership.standard, time: now, by: nil, given: Self.secret)
        cluster.store.put([
            (Self.tokenKey, Array(Self.secret.utf8)), (Keys.secretRecords("shop") + "token", record.json),
        ])
        cluster.launch("pg", [Self.provider])
        cluster.launch("shop", Self.shop)
        cluster.run { $0.state("shop")?.state == .running }
        if hasBackup { backUp() }
    }

    private static func container(_ name: String) -> ComponentSpecification {
        var component = part(name)
        var image = ContainerSpecification(image: "app")
        image.network = .bridge
        component.kind = .container
        component.health = nil
        component.container = image
        return component
    }

    private static var provider: ComponentSpecification {
        var database = container("db")
        database.archive = ArchiveRule(place: .offsite)
        database.environment[TrialContract.sourceVariable] = ""
        return database
    }

    /// A database, a migration and a server.
    private static var shop: [ComponentSpecification] {
        var database = container("db")
        database.backup = BackupSpecification(schedule: "0 3 * * *", to: BackupSpecification.offsite, password: "")
        var job = container("job")
        job.isJob = true
        job.dependsOn = ["db"]
        var web = container("web")
        web.dependsOn = ["db", "job"]
        web.binds = [Binding(component: "db.pg")]
        web.health = HealthCheck(.tcp)
        web.secrets = [SecretReference(variable: "TOKEN", source: .key, location: tokenKey)]
        return [database, job, web]
    }

    var now: Timestamp { Timestamp(milliseconds: cluster.now + skippedMilliseconds) }
    var trials: [Trial] { cluster.store.keys(Keys.trials).compactMap { cluster.store.value($0, Trial.self) } }
    /// The keys that name a copy.
    var keysOfCopies: [String] { cluster.store.keys("/").filter { $0.contains("--trial-") } }

    func trial(_ id: TrialID) -> Trial? { cluster.store.value(id.key) }
    func drill(of name: String) -> DrillStatus? { cluster.store.value(Keys.drill(name)) }
    func specification(_ name: String) -> AssemblySpecification? { cluster.store.value(Keys.specification(name)) }

    // MARK: People

    /// Changes the shop, and waits until that has settled.
    mutating func reviseShop(_ change: (inout AssemblySpecification) -> Void) {
        cluster.revise("shop", .update, restoring: nil, change)
        let number = specification("shop")?.revisionNumber
        run { $0.cluster.state("shop")?.settledRevision == number }
    }

    /// Lists one backup in the record of a volume of the shop.
    mutating func backUp(volume: String = "data", to place: String = BackupSpecification.offsite) {
        let time = Timestamp(milliseconds: 0)
        for key in cluster.store.keys(Keys.volumes) where key.hasSuffix("/shop.db.0:\(volume)") {
            guard var record = cluster.store.value(key, VolumeRecord.self) else { continue }
            var status = BackupStatus(repository: place, since: time)
            status.listedAt = time
            status.snapshots = [BackupStatus.Snapshot(id: "abc", time: time)]
            status.measure = BackupMeasure(time: time, saved: savedSize)
            record.backups = status
            cluster.store.put(key, record)
        }
    }

    /// Orders a drill of the shop.
    @discardableResult
    mutating func orderDrill(command: DrillCommand? = nil, keeps: Bool = false) -> TrialID {
        var order = makeOrder(.drill, keeps: keeps)
        order.command = command
        cluster.store.put(order.id.key, order)
        return order.id
    }

    /// Orders a rehearsal of a release that changes the migration and the server.
    @discardableResult
    mutating func rehearse(migration: String = "run", keeps: Bool = false, changesServer: Bool = true) -> TrialID {
        var order = makeOrder(.rehearsal, keeps: keeps)
        var next = AssemblySpecification(name: "shop", components: specification("shop")?.components ?? Self.shop)
        next.components[1].command = migration
        next.components[1].arguments = ["2"]
        if changesServer { next.components[2].arguments = ["2"] }
        order.revision = specification("shop")?.revisionNumber
        cluster.store.put([(order.id.key, order.json), (order.id.revisionKey(of: "shop"), next.json)])
        return order.id
    }

    mutating func cancel(_ id: TrialID) {
        guard var record = trial(id) else { return }
        record.isCancelled = true
        cluster.store.put(id.key, record)
    }

    private mutating func makeOrder(_ purpose: Trial.Purpose, keeps: Bool) -> Trial {
        lastID += 1
        let launch: Int64 = cluster.store.entries[Keys.specification("shop")]?.createRevision ?? 0
        var order = Trial(
            TrialID(bits: lastID), purpose, of: "shop", in: Ownership.standard, launch: launch, time: now,
            by: "ann@home")
        order.keepsFailed = keeps ? true : nil
        return order
    }

    // MARK: Time

    mutating func run(atMost milliseconds: Int64 = 180_000, until condition: (TrialWorld) -> Bool = { _ in false }) {
        let end = cluster.now + milliseconds
        while cluster.now < end, !condition(self) { tick() }
    }

    /// Returns nil if the trial does not end in time.
    mutating func awaitResult(of id: TrialID) -> TrialSummary? {
        run { $0.trial(id)?.result != nil }
        return trial(id)?.result
    }

    private mutating func tick() {
        if electsLeaders, dice.one(in: 100) { cluster.elect() }
        cluster.tick()
        let time = cluster.now
        let due = onTheirWay.filter { $0.at <= time }
        onTheirWay.removeAll { $0.at <= time }
        for (step, _) in due { commit(step) }
        guard !isPaused, time.isMultiple(of: 1_000) else { return }
        // A deposed leader goes on for a while.
        for engine in cluster.engines.suffix(2) where engine.view.isWhole { makeRound(as: engine) }
    }

    /// No answer is awaited, so a step is planned again while it is on its way, and some never arrive.
    private mutating func makeRound(as engine: SimulatedEngine) {
        let hide: (String, String) -> String = { text, _ in text.replacing(TrialWorld.secret, with: "***") }
        lastID += 1
        let unused = TrialID(bits: lastID)
        var steps: [Step] = []
        for action in TrialPlanner.plan(engine.view, at: now, newID: { unused }, hide: hide).actions {
            switch action {
            case .commit(let step): steps.append(step)
            case .storeSecrets(let id): steps += stepsForSecrets(of: id, in: engine.view)
            case .runCommand(let id, _):
                let step = TrialPlanner.afterCommand(commandEnd, of: id, in: engine.view, at: now, hide: hide)
                if let step { steps.append(step) }
            }
        }
        for var step in steps {
            if !cluster.isCalm, dice.one(in: 6) { continue }
            step.compares.append(engine.leadership)
            let delay: Int64 = cluster.isCalm ? 0 : Int64(dice.number(0...25)) * 100
            onTheirWay.append((planted(in: step), cluster.now + delay))
        }
    }

    private func stepsForSecrets(of id: TrialID, in view: ClusterView) -> [Step] {
        guard let secrets = TrialSecrets(of: id, in: view) else { return [] }
        var found: [SecretID: TrialSecrets.Found] = [:]
        for source in secrets.sources {
            guard let value = cluster.store.entries[source.valueKey]?.value else { continue }
            found[source] = TrialSecrets.Found(value: value, record: cluster.store.entries[source.recordKey]?.value)
        }
        return secrets.steps(with: found, at: now, newPassword: { "password-of-the-copy" })
    }

    private func planted(in step: Step) -> Step {
        var wrong = step
        if mistake == .destroysOriginal {
            for (index, put) in step.puts.enumerated() where (try? Wanted(json: put.value))?.state == .destroyed {
                wrong.puts[index].key = Keys.wanted(put.key.contains("/pg--") ? "pg" : "shop")
            }
        } else if mistake == .skipsSweep {
            wrong.deletes.removeAll { span in
                if case .application = span { return true }
                return false
            }
            wrong.puts.removeAll { $0.key.hasPrefix(Keys.agents) }
        }
        return wrong
    }

    // MARK: The oracle

    /// Commits a step, and judges the keys that it has changed. It shares no code with the planner.
    private mutating func commit(_ step: Step) {
        let before = cluster.store
        guard cluster.store.commit(step) != nil else { return }
        for (_, key, _) in cluster.store.history[before.history.count...] where !Self.isOfTrial(key, in: before) {
            complaints.append("at \(cluster.now) ms: \(step.subject) touches \(key)")
        }
    }

    private static func isOfTrial(_ key: String, in store: StandaloneStore) -> Bool {
        if key.hasPrefix(Keys.trials) || key.hasPrefix(Keys.trialRevisions) { return true }
        if key == Keys.drill("shop") || key == Keys.drill("pg") { return true }
        guard let segment = key.split(separator: "/").first(where: { $0.contains("--trial-") }) else { return false }
        let name = String(segment.prefix { $0 != ":" })
        guard store.entries[Keys.specification(name)] != nil else { return true }
        return store.value(Keys.organisation(name), Ownership.self)?.trial != nil
    }
}

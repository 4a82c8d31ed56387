import CloudModel
import IngressModel
import LaunchModel
import PoolPlanning
import Testing

@testable import Incidents
@testable import Scheduler

private let hour: Int64 = 3_600_000

private func at(_ milliseconds: Int64) -> Timestamp { Timestamp(milliseconds: milliseconds) }

/// The symptoms that the simulation has no parts for, and the limits of the planner.
@Suite struct IncidentTests {
    private var cluster = SimulatedCluster.calm(nodes: 4)
    private var around = Surroundings()

    /// Each is `KIND NAME PATIENCE`.
    private func symptoms(at time: Int64 = 0) -> [String] {
        Symptoms(cluster.store.readAll(), around, IncidentView(), at: at(time), unit: 20_000) { _ in .utc }.all.values
            .map { "\($0.finding.kind.rawValue) \($0.finding.name ?? "-") \($0.patience)" }.sorted()
    }

    private func adviceAfterRollback() -> [NextStep.Action] {
        let found = Symptoms(cluster.store.readAll(), around, IncidentView(), at: at(0), unit: 20_000) { _ in .utc }
        let steps: [NextStep] = found.all.values.first { $0.finding.kind == .rolledBack }?.finding.steps ?? []
        return steps.map { $0.action }
    }

    /// Launches a database with nightly backups, and returns its node.
    private mutating func launchDatabase(_ change: (inout BackupStatus) -> Void) throws -> String {
        var database = part("db")
        database.backup = BackupSpecification(schedule: "0 3 * * *", to: "node:n4", password: "p")
        cluster = SimulatedCluster.calm(nodes: 4, [database])
        let key = try #require(cluster.store.keys(Keys.volumes).first)
        var record: VolumeRecord = try #require(cluster.store.value(key))
        var status = BackupStatus(repository: "node:n4", since: at(0))
        change(&status)
        record.backups = status
        cluster.store.put(key, record)
        return try #require(cluster.runs("a").first?.node)
    }

    private mutating func addPool(minimum: Int, machines: [String]) {
        let template = MachineTemplate(size: "small", image: "debian")
        around.clouds.clouds["c"] = Cloud(name: "c", kind: .local)
        around.clouds.pools["p"] = Pool(
            name: "p", cloud: "c", minimum: minimum, maximum: 9, template: template,
            capacity: Resources(millicores: 1_000))
        for name in machines {
            around.clouds.machines[name] = PoolMachine(
                name: name, pool: "p", cloud: "c", zone: nil, template: template, purpose: .init(.minimum),
                state: .ready, at: at(0))
        }
    }

    private func forecaster(at time: Int64 = 0) -> LossForecaster {
        LossForecaster(cluster.store.readAll(), around, engines: ["e"], at: at(time))
    }

    @Test mutating func aGitSourceIsAnIncidentOnceItHasWorkedAndUntilItIsRemoved() {
        let id = GitSourceID(organisation: "default", assembly: "shop")
        var source = GitSource(id, url: "git@forge.test:acme/shop.git", order: "o", time: at(0), by: nil)
        var status = GitStatus()
        status.fault = GitFault(.denied, "the deploy key is refused")
        cluster.store.put(id.key, source)
        cluster.store.put(id.statusKey, status)
        #expect(symptoms() == [])
        let commit = GitCommit(id: "c", ref: "refs/heads/main")
        status.head = GitStatus.Attempt(commit, content: nil, assembly: "shop", deployment: 1)
        status.fault = GitFault(.unreachable, "no answer")
        cluster.store.put(id.statusKey, status)
        #expect(symptoms() == ["git-failed shop slow"])
        status.forgeFault = GitFault(.denied, "the token is revoked")
        cluster.store.put(id.statusKey, status)
        #expect(symptoms() == ["git-failed shop brief"])
        source.removedAt = at(1)
        cluster.store.put(id.key, source)
        #expect(symptoms() == [])
    }

    @Test mutating func aFailedUpdateAsksForAPushWhileAGitSourceIsFollowed() throws {
        _ = try launchDatabase { _ in }
        var specification = try #require(cluster.store.value(Keys.specification("a"), AssemblySpecification.self))
        specification.revision = RevisionNote(number: 3, cause: .failure, time: at(0), restores: 1)
        cluster.store.put(Keys.specification("a"), specification)
        #expect(adviceAfterRollback() == [.correctFile])
        let id = GitSourceID(organisation: "default", assembly: "a")
        var source = GitSource(id, url: "git@forge.test:acme/a.git", order: "o", time: at(0), by: nil)
        cluster.store.put(id.key, source)
        #expect(adviceAfterRollback() == [.explain, .pushFix])
        source.removedAt = at(1)
        cluster.store.put(id.key, source)
        #expect(adviceAfterRollback() == [.correctFile])
    }

    @Test mutating func aFailedDrillIsAnIncidentUntilAnotherVerdict() throws {
        _ = try launchDatabase { _ in }
        func summary(_ outcome: TrialSummary.Outcome) -> TrialSummary {
            TrialSummary(outcome, startedAt: at(0), endedAt: at(0))
        }
        cluster.store.put(Keys.drill("a"), DrillStatus(last: summary(.noRoom), verdict: summary(.failed)))
        #expect(symptoms() == ["drill-failed a immediate"])
        cluster.store.put(Keys.drill("a"), DrillStatus(last: summary(.restored), verdict: summary(.restored)))
        #expect(symptoms() == [])
        var offsite = OffsiteStatus(to: "s3:https://s3.test/bucket", everySeconds: 3_600)
        offsite.time = at(0)
        offsite.drill = summary(.failed)
        around.offsite = offsite
        #expect(symptoms() == ["drill-failed - immediate"])
        offsite.record(drill: summary(.noRoom))
        offsite.record(drill: summary(.noRoom))
        around.offsite = offsite
        #expect(symptoms() == ["drill-failed - immediate"])
        offsite.record(drill: summary(.checked))
        around.offsite = offsite
        #expect(symptoms() == [])
    }

    @Test mutating func switchingTheDrillsOffEndsTheIncidentOfAnEarlierOne() throws {
        _ = try launchDatabase { _ in }
        var off = DrillSetting()
        off.isEnabled = false
        var settings = AssemblySettings()
        settings.drill = off
        var specification = try #require(cluster.store.value(Keys.specification("a"), AssemblySpecification.self))
        specification.settings = settings
        specification.revision = RevisionNote(number: 1, cause: .launch, time: at(2), by: nil)
        cluster.store.put(Keys.specification("a"), specification)
        let earlier = TrialSummary(.failed, startedAt: at(1), endedAt: at(1))
        cluster.store.put(Keys.drill("a"), DrillStatus(last: earlier, verdict: earlier))
        #expect(symptoms() == [])
        let later = TrialSummary(.failed, startedAt: at(3), endedAt: at(3))
        cluster.store.put(Keys.drill("a"), DrillStatus(last: later, verdict: later))
        #expect(symptoms() == ["drill-failed a immediate"])
    }

    @Test mutating func aBackupIsOverdueAnHourAfterItsTimeUnlessItRuns() throws {
        _ = try launchDatabase { _ in }
        #expect(symptoms(at: 4 * hour) == [] && symptoms(at: 4 * hour + 1) == ["backup-overdue a slow"])
        _ = try launchDatabase { ($0.attemptedAt, $0.isRunning) = (at(3 * hour), true) }
        #expect(symptoms(at: 27 * hour) == [] && symptoms(at: 28 * hour) == ["backup-overdue a slow"])
    }

    @Test mutating func aFailedBackupEndsOnlyWithABackup() throws {
        _ = try launchDatabase { $0.failure = .init(step: "before", detail: "exit 1") }
        func found(_ book: IncidentView) -> [String: Symptom] {
            Symptoms(cluster.store.readAll(), around, book, at: at(0), unit: 20_000) { _ in .utc }.all
        }
        let (subject, symptom) = try #require(found(IncidentView()).first)
        var book = IncidentView()
        let incident = Incident(number: 1, subject: subject, finding: symptom.finding, openedAt: at(0))
        book.apply(IncidentKeys.incident(1), incident.json, created: 1, modified: 1)
        // This is the record of a restored volume.
        _ = try launchDatabase { _ in }
        #expect(found(book).mapValues(\.patience) == [subject: .endless])
        _ = try launchDatabase { $0.attemptedAt = at(0) }
        #expect(found(book).isEmpty)
    }

    @Test mutating func lostBackupsAreAnIncidentUntilAPersonHasSeenIt() throws {
        _ = try launchDatabase { $0.loss = BackupLoss(newest: at(0), noticedAt: at(0)) }
        func found(after incident: Incident?) -> [String: Symptom] {
            var book = IncidentView()
            book.apply(IncidentKeys.incident(1), incident?.json, created: 1, modified: 1)
            return Symptoms(cluster.store.readAll(), around, book, at: at(0), unit: 20_000) { _ in .utc }.all
        }
        let (subject, symptom) = try #require(found(after: nil).first)
        var incident = Incident(number: 1, subject: subject, finding: symptom.finding, openedAt: at(0))
        #expect(found(after: incident).mapValues(\.finding.kind) == [subject: .backupsLost])
        incident.silencedBy = "ada"
        #expect(found(after: incident).isEmpty)
    }

    @Test mutating func aLostNodeNamesItsDatabaseBeforeTheEngineHasGivenItUp() throws {
        let node = try launchDatabase { _ in }
        cluster.store.delete([Keys.alive(node)])
        let found = Symptoms(cluster.store.readAll(), around, IncidentView(), at: at(0), unit: 1) { _ in nil }
        #expect(found.all["node/\(node)"]?.finding.affected.map(\.assembly) == ["a"])
    }

    @Test mutating func aFailedBackupBelongsToTheLostNodeThatKeepsIt() throws {
        _ = try launchDatabase { $0.failure = .init(step: "upload", detail: "no route") }
        #expect(symptoms() == ["backup-failed a brief"])
        cluster.store.delete([Keys.alive("n4")])
        #expect(symptoms() == ["backup-failed a endless", "node-lost n4 brief"])
    }

    @Test mutating func aFailedBackupIsAnIncidentOfItsOwnWhenItsHolderIsOffForMaintenance() throws {
        _ = try launchDatabase { $0.failure = .init(step: String(repeating: "x", count: 1 << 20), detail: "no route") }
        cluster.drain("n4")
        cluster.store.delete([Keys.alive("n4")])
        #expect(symptoms() == ["backup-failed a planned", "node-lost n4 endless"])
        let found = Symptoms(cluster.store.readAll(), around, IncidentView(), at: at(0), unit: 1) { _ in nil }
        #expect(found.all.values.allSatisfy { $0.finding.json.count < 2_000 })
    }

    @Test mutating func aStrandedInstanceDoesNotHideTheFaultOfItsSibling() throws {
        cluster = SimulatedCluster.calm(nodes: 4, [part("db", count: 3)])
        let runs = cluster.runs("a")
        let (lost, sick) = (try #require(cluster.agents.firstIndex { $0.name == runs[0].node }), runs[1].instance)
        cluster.agents[lost].die(at: cluster.now)
        cluster.run(atMost: 20_000)
        #expect(symptoms() == ["degraded a endless", "node-lost \(runs[0].node) brief"])
        for index in cluster.agents.indices { cluster.agents[index].machine.sick = sick }
        cluster.run(atMost: 2_000)
        #expect(symptoms().first == "degraded a brief")
    }

    @Test mutating func theClustersOwnBackupCounts() {
        around.offsite = OffsiteStatus(to: "s3:https://s3.test/b", everySeconds: 3_600)
        #expect(symptoms() == ["backup-overdue - planned"])
        around.offsite?.time = at(0)
        #expect(symptoms(at: 2 * hour) == [] && symptoms(at: 3 * hour) == ["backup-overdue - slow"])
        around.offsite?.failure = "access denied"
        #expect(symptoms() == ["backup-failed - brief"])
    }

    @Test mutating func aRenewalMayFailForAThirdOfItsTime() {
        var record = HostRecord(organisation: "default")
        record.served = CertificateFacts(
            .acme, id: "1", hosts: ["a.test"], issuer: "", validity: at(0)...at(90 * 24 * hour))
        record.problem = Cause.certificateFailed(name: "a.test", count: 3, time: nil, because: nil)
        around.hosts.apply(HostKeys.name("a.test"), record.json, at: 1)
        #expect(symptoms(at: 69 * 24 * hour) == [] && symptoms(at: 71 * 24 * hour) == ["certificate a.test slow"])
        record.unusedSince = at(0)
        around.hosts.apply(HostKeys.name("a.test"), record.json, at: 2)
        #expect(symptoms(at: 71 * 24 * hour) == [])
    }

    @Test mutating func aSilentVoterIsOneIncidentWithItsNode() {
        cluster.run(atMost: 500)
        (around.store.wantedVoters, around.store.voters) = (3, ["n1", "n2", "n3"])
        (around.store.usedBytes, around.store.quotaBytes) = (79, 100)
        #expect(symptoms() == [])
        (around.store.silent, around.store.usedBytes) = (["n1"], 80)
        #expect(symptoms() == ["member-sick n1 brief", "no-spare-voter - endless", "store-near-quota - brief"])
        around.store.usedBytes = 0
        cluster.store.delete([Keys.alive("n1")])
        #expect(symptoms() == ["no-spare-voter - endless", "node-lost n1 brief"])
    }

    @Test mutating func aSickVoterIsOneIncident() {
        cluster.run(atMost: 500)
        (around.store.wantedVoters, around.store.voters) = (3, ["n1", "n2", "n3"])
        around.store.sick = ["n1"]
        #expect(symptoms() == ["member-sick n1 brief", "no-spare-voter - endless"])
        (around.store.sick, around.store.cutOff) = ([], ["n1"])
        #expect(symptoms() == ["member-sick n1 brief", "no-spare-voter - endless"])
        cluster.store.delete([Keys.alive("n1")])
        #expect(symptoms() == ["member-sick n1 endless", "no-spare-voter - endless", "node-lost n1 brief"])
    }

    @Test mutating func aSilentVoterWithoutAnAgentIsNamedOnce() {
        cluster.run(atMost: 500)
        (around.store.wantedVoters, around.store.voters, around.store.silent) = (3, ["v1", "v2", "v3"], ["v1"])
        #expect(symptoms() == ["no-spare-voter - slow"])
        (around.store.wantedVoters, around.store.voters) = (5, ["v1", "v2", "v3", "v4", "v5"])
        #expect(symptoms() == ["member-sick v1 slow"])
    }

    @Test mutating func aRebootIsPlannedWork() throws {
        let node = try launchDatabase { _ in }
        var rollout = RollingMaintenance(id: "1", since: at(0), by: nil)
        rollout.step = .init(node: node, job: .reboot, phase: .working, awaited: [:])
        cluster.store.put(Keys.rollout, rollout)
        cluster.store.delete([Keys.alive(node)])
        #expect(symptoms() == ["node-lost \(node) planned"])
    }

    @Test mutating func aNodeThatIsBackFromItsRebootExcusesNoCrashLoop() throws {
        let node = try launchDatabase { _ in }
        var rollout = RollingMaintenance(id: "1", since: at(0), by: nil)
        rollout.step = .init(node: node, job: .reboot, phase: .settling, awaited: ["a": 1])
        cluster.store.put(Keys.rollout, rollout)
        let key = try #require(cluster.store.keys(Keys.reports(node)).first)
        var report: Report = try #require(cluster.store.value(key))
        (report.state, report.failures) = (.waiting, Report.troublingFailures)
        cluster.store.put(key, report)
        #expect(symptoms() == ["crash-loop a brief"])
    }

    @Test mutating func aControllerIsOneSymptomOnAllLiveNodes() throws {
        cluster = SimulatedCluster.calm(nodes: 4, [part("web")])
        for name in ["n1", "n2", "n3"] {
            var node: NodeRecord = try #require(cluster.store.value(Keys.node(name)))
            node.failingControllers = [ControllerKind.names, .images, .rollout, .other].map { .init($0, reason: "no") }
            cluster.store.put(Keys.node(name), node)
        }
        around.gateways["1"] = ControllerReport(host: "g", failures: [.init(.sealing, reason: nil)])
        #expect(symptoms() == ["images slow", "names brief", "sealing brief"].map { "controller-failing \($0)" })
        cluster.store.delete([Keys.alive("n1")])
        let all = Symptoms(cluster.store.readAll(), around, IncidentView(), at: at(0), unit: 1) { _ in .utc }.all
        #expect(all["controller/names"]?.finding.cause.text == "gulpd on n2, n3 cannot install the names: no")
    }

    @Test mutating func aNewLeaderKeepsAControllersIncidentUntilARoundSucceeds() throws {
        var book = IncidentView()
        func found() -> [String: Symptom] {
            Symptoms(cluster.store.readAll(), around, book, at: at(0), unit: 20_000) { _ in .utc }.all
        }
        around.engine = ControllerReport(host: "e", failures: [.init(.rollout, reason: nil)])
        let (subject, symptom) = try #require(found().first)
        let incident = Incident(number: 1, subject: subject, finding: symptom.finding, openedAt: at(0))
        book.apply(IncidentKeys.incident(1), incident.json, created: 1, modified: 1)
        around.engine = nil
        around.startingControllers = [.rollout, .pools]
        #expect(found().mapValues(\.patience) == [subject: .endless])
        around.startingControllers = [.pools]
        #expect(found().isEmpty)
    }

    @Test mutating func aBrokenTunnelIsOneSymptomWhileItsPeerLives() throws {
        cluster = SimulatedCluster.calm(nodes: 4, [part("web")])
        for (name, peer) in [("n1", "n2"), ("n2", "n1"), ("n3", "gone")] {
            var node: NodeRecord = try #require(cluster.store.value(Keys.node(name)))
            node.network = NetworkReport(settings: NetworkSettings(privateNetwork: .on))
            node.network?.silent = [peer]
            cluster.store.put(Keys.node(name), node)
        }
        #expect(symptoms().map { $0.prefix(14) } == ["network-broken"])
        cluster.store.delete([Keys.alive("n2")])
        #expect(!symptoms().joined().contains("network-broken"))
    }

    @Test mutating func aFillingDiskAndADarkRouteAreSymptoms() throws {
        var web = part("web")
        web.routes = [.init(address: "a.test")]
        cluster = SimulatedCluster.calm(nodes: 4, [web])
        var routes: PublishedRoutes = try #require(cluster.store.value(Keys.routes("a")))
        routes.targets[0].servers = []
        cluster.store.put(Keys.routes("a"), routes)
        var node: NodeRecord = try #require(cluster.store.value(Keys.node("n2")))
        node.fillingDisk = FullDisk(path: "/var", lacksInodes: false, capacity: 100, needed: 20)
        cluster.store.put(Keys.node("n2"), node)
        #expect(symptoms() == ["disk-filling n2 slow", "route-without-instances a brief"])
    }

    @Test mutating func aPoolsTroubleNamesItsCloudOnlyForTheCredentials() {
        addPool(minimum: 1, machines: [])
        var status = PoolStatus()
        for (kind, expected) in [
            (CloudError.Kind.credentials, "cloud-credentials c brief"), (.quota, "pool-blocked p brief"),
            (.throttled, "pool-blocked p slow"),
        ] {
            status.problem = CloudError(kind)
            around.clouds.statuses["p"] = status
            #expect(symptoms() == [expected])
        }
        status.problem = nil
        status.failures = [MachineFailure(machine: "gone", kind: .died, time: at(0))]
        around.clouds.statuses["p"] = status
        #expect(symptoms(at: 1_000) == ["node-lost gone immediate"] && symptoms(at: hour) == [])
    }

    @Test mutating func theOutlookNamesTheVolumeWithItsLastBackup() throws {
        let node = try launchDatabase { $0.snapshots = [.init(id: "1", time: at(3 * hour))] }
        let outlook = Outlook(forecaster(at: 12 * hour))
        #expect(
            outlook.shown(at: at(12 * hour)) { _ in true }.summary
                == "survives the loss of a machine only in part (a.db on \(node): last backup 9 hours ago)")
        for (seconds, age) in [(59 as Int64, "less than a minute ago"), (110, "a minute ago")] {
            let summary = outlook.shown(at: at(3 * hour + seconds * 1_000)) { _ in true }.summary
            #expect(summary.hasSuffix("last backup \(age))"))
        }
        #expect(outlook.shown(at: at(12 * hour)) { _ in false }.risks.isEmpty)
        #expect(forecaster(at: 12 * hour).forecast(lossOf: [node]).volumes.map(\.hours) == [9])
        #expect(forecaster().forecast(lossOf: [node, "n4"]).volumes.map(\.lastBackup) == [nil])
        #expect(forecaster().forecast(lossOf: ["n4"]).backups.map(\.description) == ["a.db.0"])
    }

    @Test mutating func aPoolBuysForWhatNoLongerFitsAndForItsMinimum() {
        cluster = SimulatedCluster.calm(nodes: 4, [part("web", count: 4, millicores: 800)])
        #expect(Outlook(forecaster()).risks.map(\.kind) == [.unplaced, .unplaced, .unplaced, .unplaced])
        addPool(minimum: 0, machines: ["n1", "n2", "n3", "n4"])
        let forecast = forecaster().forecast(lossOf: ["n1", "n2"])
        #expect(
            forecast.stranded.map(\.getsMachine) == [true, true]
                && forecast.machines == [.init(pool: "p", size: "small", count: 2)])
        #expect(Outlook(forecaster()).risks.isEmpty)
        cluster = SimulatedCluster.calm(nodes: 4, [part("web")])
        addPool(minimum: 4, machines: [])
        #expect(forecaster().forecast(lossOf: ["n4"]).machines.map(\.count) == [1])
        around.store.voters = ["n1", "n2", "n3"]
        let standstill = forecaster().forecast(lossOf: ["n1", "n2"])
        around.store.silent = ["n3"]
        #expect(!forecaster().forecast(lossOf: ["n1"]).keepsQuorum)
        #expect(!standstill.keepsQuorum && standstill.moves.isEmpty && standstill.machines.isEmpty)
    }

    /// A planner on a store that is always current.
    private struct Desk {
        var store = StandaloneStore()
        var planner = IncidentPlanner(unit: 1_000) { text, _ in text }
        var book = IncidentView()
        private var cursor = 0

        mutating func plan(_ subjects: [String], at time: Int64) {
            let symptom = Symptom(finding: .init(.nodeLost, "n", Cause.noNodes), patience: .immediate)
            while true {
                for (revision, key, change) in store.history[cursor...] {
                    let json: [UInt8]? = if case .put(let json, _) = change { json } else { nil }
                    book.apply(key, json, created: revision, modified: revision)
                }
                cursor = store.history.count
                let symptoms = Dictionary(uniqueKeysWithValues: subjects.map { ($0, symptom) })
                guard let step = planner.plan(symptoms, book, at: .init(wall: at(time), uptime: time)) else { return }
                #expect(
                    step.puts.count + step.deletes.count <= Step.maximumOperations
                        && step.compares.count <= Step.maximumOperations)
                #expect(store.commit(step) != nil)
            }
        }

        func events(of name: String) -> [Delivery.Event] { book.queue(of: .init(name, of: nil)).map(\.delivery.event) }

        mutating func addChannel(_ name: String) {
            store.put(IncidentKeys.channel(.init(name, of: nil)), Channel(.slack, url: "", host: "", addedAt: at(0)))
        }
    }

    @Test func aStormIsToldInSeveralTransactionsAndOnlyItsNewestIncidentsAreKept() {
        var desk = Desk()
        for name in ["a", "b", "c"] { desk.addChannel(name) }
        desk.plan((1...130).map { "s\($0)" }, at: 0)
        #expect(desk.book.incidents.count == 130 && desk.events(of: "c").count == 130)
        desk.plan([], at: 3_000)
        #expect(desk.book.incidents.keys.sorted() == Array(31...130) && desk.events(of: "c").count == 260)
    }

    @Test func anIncidentKeepsTheTimesOfItsLatestOutage() {
        var desk = Desk()
        desk.plan(["s"], at: 0)
        desk.plan([], at: 1_000)
        #expect(
            desk.book.incidents[1]?.incident.recoveredAt == at(1_000) && desk.book.incidents[1]?.incident.isOpen == true
        )
        desk.plan([], at: 3_000)
        desk.plan(["s"], at: 9_000)
        #expect(
            desk.book.incidents[1]?.incident.recoveredAt == nil
                && desk.book.incidents[1]?.incident.reopenedAt == at(9_000))
    }

    @Test func anOpenIncidentIsToldAgainEachDayAndAfterASilence() throws {
        var desk = Desk()
        desk.addChannel("a")
        for time in [0, 23 * hour, 24 * hour] { desk.plan(["s"], at: time) }
        #expect(desk.events(of: "a") == [.opened, .reminder])
        var incident = try #require(desk.book.incidents[1]?.incident)
        incident.silencedUntil = at(80 * hour)
        desk.store.put(IncidentKeys.incident(1), incident)
        desk.plan(["s"], at: 70 * hour)
        desk.plan([], at: 71 * hour)
        // The fault's next incident inherits the silence.
        desk.plan(["s"], at: 79 * hour)
        #expect(desk.events(of: "a") == [.opened, .reminder, .closed] && desk.book.incidents.count == 2)
        desk.plan(["s"], at: 80 * hour)
        #expect(desk.events(of: "a").last == .opened)
    }
}

import CloudModel
import LaunchModel
import Testing

@testable import Incidents
@testable import Scheduler

private let day: Int64 = 86_400_000

/// Drills and rehearsals in a calm cluster, with the real planners. `TrialRun` adds the faults.
@Suite struct TrialPlannerTests {
    private var world = TrialWorld()

    private mutating func awaitRemoval(of id: TrialID) {
        world.run { $0.trial(id)?.removedAt != nil && $0.keysOfCopies.isEmpty }
        let (left, complaints) = (world.keysOfCopies, world.complaints)
        #expect(left.isEmpty && complaints.isEmpty, "\(left) \(complaints)")
    }

    private mutating func makeSick(_ id: TrialID) {
        let web = InstanceID(assembly: id.name(ofCopyOf: "shop"), component: "web", index: 0)
        for index in world.cluster.agents.indices { world.cluster.agents[index].machine.sick = web }
    }

    /// Waits until all of the copy runs, and replaces the report of one instance.
    private mutating func changeReport(of component: String, in id: TrialID, _ change: (inout Report) -> Void) throws {
        world.run { $0.trial(id)?.runningSince != nil }
        let instance = InstanceID(assembly: id.name(ofCopyOf: "shop"), component: component, index: 0)
        let node = try #require(world.trial(id)?.node)
        var report = try #require(world.cluster.store.value(Keys.report(node, instance), Report.self))
        change(&report)
        world.cluster.store.put(Keys.report(node, instance), report)
    }

    @Test mutating func anImageThatCannotBePulledGetsFiveMinutes() throws {
        let id = world.orderDrill()
        try changeReport(of: "web", in: id) { report in
            report.state = .waiting
            report.failures = Report.troublingFailures
            report.reason = "the registry is down"
        }
        world.run(atMost: 30_000)
        #expect(world.trial(id)?.result == nil)
        world.skippedMilliseconds += 300_000
        let problem = world.awaitResult(of: id)?.problem
        #expect(problem?.text == "shop.web.0 does not start: the registry is down")
    }

    @Test(arguments: [false, true]) mutating func aCopysEventsSayWhetherTheLoginWasChecked(isVerified: Bool) throws {
        let id = world.rehearse()
        var order = try #require(world.trial(id))
        order.verified = isVerified ? true : nil
        world.cluster.store.put(id.key, order)
        let prefix = Keys.events(order.copyName)
        func authoredEvents(in world: TrialWorld) -> [AssemblyEvent] {
            let store = world.cluster.store
            return store.keys(prefix).compactMap { store.value($0, AssemblyEvent.self) }.filter { $0.by != nil }
        }
        // The launch and the update name their author.
        world.run { authoredEvents(in: $0).count >= 2 }
        let marks: [Bool] = authoredEvents(in: world).map { $0.verified == true }
        #expect(marks == [isVerified, isVerified])
    }

    @Test mutating func aSlowStarterGetsTheTimeOfAnUpdate() {
        world.reviseShop { shop in
            for index in shop.components.indices where shop.components[index].name == "web" {
                var rule = shop.components[index].update ?? UpdateRule()
                rule.healthyWithinMilliseconds = 600_000
                shop.components[index].update = rule
            }
        }
        let id = world.orderDrill()
        makeSick(id)
        world.run { $0.trial(id)?.failingSince != nil }
        world.skippedMilliseconds += 500_000
        world.run(atMost: 10_000)
        #expect(world.trial(id)?.result == nil)
        world.skippedMilliseconds += 100_000
        #expect(world.awaitResult(of: id)?.problem?.kind == .unhealthy)
    }

    @Test mutating func aWaitForAnImageDoesNotShortenThePatienceForTheNextTrouble() throws {
        let id = world.orderDrill()
        try changeReport(of: "web", in: id) { $0.state = .waiting }
        world.run { $0.trial(id)?.failingSince != nil }
        world.skippedMilliseconds += 200_000
        let web = InstanceID(assembly: id.name(ofCopyOf: "shop"), component: "web", index: 0)
        let key = Keys.report(try #require(world.trial(id)?.node), web)
        var report = try #require(world.cluster.store.value(key, Report.self))
        report.unhealthy = "status 500"
        world.cluster.store.put(key, report)
        world.run(atMost: 10_000)
        #expect(world.trial(id)?.result == nil)
    }

    @Test(arguments: [false, true]) mutating func aCrashCountsOnlyAfterTheDataHasCome(isAfter: Bool) throws {
        let id = world.orderDrill()
        let time = Timestamp(milliseconds: isAfter ? day : 0)
        try changeReport(of: "web", in: id) { report in
            report.state = .waiting
            report.failures = Report.troublingFailures
            report.lastEnd = Report.End(time: time, text: "exit code 1")
        }
        world.run(atMost: 30_000)
        let expected: TrialSummary.Outcome? = isAfter ? .failed : nil
        #expect(world.trial(id)?.result?.outcome == expected)
    }

    @Test mutating func aServerMayBeUnhealthyWhileItsDatabaseIsRestored() throws {
        let id = world.orderDrill()
        try changeReport(of: "db", in: id) { $0.state = .starting }
        makeSick(id)
        world.run(atMost: 90_000)
        #expect(world.trial(id)?.result == nil)
    }

    @Test mutating func aDatabaseThatStartsBesideItsDumpProvesNothing() {
        world.reviseShop { shop in
            shop.components[0].container?.image = "postgres:17"
            shop.components[0].volumes = [
                VolumeSpecification(name: "data", path: "/var/lib/postgresql/data"),
                VolumeSpecification(name: "dump", path: "/dump"),
            ]
            shop.components[0].backup?.before = ["pg_dump", "-f", "/dump/shop.sql"]
            shop.components[0].backup?.volumes = [BackupSpecification.Volume(name: "dump")]
        }
        world.backUp(volume: "dump")
        let drill = world.orderDrill()
        let drilled = world.awaitResult(of: drill)?.problem
        #expect(drilled?.kind == .noCheck)
        let rehearsal = world.rehearse()
        let rehearsed = world.awaitResult(of: rehearsal)?.problem
        #expect(rehearsed?.kind == .noBackup)
    }

    @Test(arguments: ["n2", "n3"]) mutating func aCopyRunsWhereItCanReadAWorkersRepository(worker: String) {
        world.reviseShop { shop in
            shop.components[0].backup?.to = "node:\(worker)"
            shop.components[0].backup?.password = "password"
        }
        world.backUp(to: "node:\(worker)")
        world.cluster.store.put(Keys.drain("n1"), Drain(since: world.now))
        let id = world.orderDrill()
        world.run { $0.trial(id)?.phase != .queued || $0.trial(id)?.result != nil }
        #expect(world.trial(id)?.node == worker)
    }

    @Test mutating func aMigrationThatBreaksAnUnchangedServerFailsTheRehearsal() {
        let id = world.rehearse(changesServer: false)
        world.run { $0.trial(id)?.phase == .updating }
        makeSick(id)
        let problem = world.awaitResult(of: id)?.problem
        #expect(problem?.kind == .updateFailed && problem?.component == "web")
    }

    @Test mutating func theCheckOfTheDatabaseSaysNothingAboutARelease() {
        world.reviseShop { shop in
            shop.components[0].health = HealthCheck(.tcp)
            shop.components[2].health = nil
        }
        world.backUp()
        let id = world.rehearse()
        let result = world.awaitResult(of: id)
        #expect(result?.problem?.kind == .noCheck && result?.rollback == .unknown)
    }

    @Test mutating func theImagesCheckDoesNotCountForAJob() throws {
        world.reviseShop { $0.components[2].health = nil }
        let id = world.orderDrill()
        world.run { $0.trial(id)?.runningSince != nil }
        let key = Keys.node(try #require(world.trial(id)?.node))
        var node = try #require(world.cluster.store.value(key, NodeRecord.self))
        var observation = TrialObservation()
        observation.imageChecks = [InstanceID(assembly: id.name(ofCopyOf: "shop"), component: "job", index: 0)]
        node.trials = [id.description: observation]
        world.cluster.store.put(key, node)
        let problem = world.awaitResult(of: id)?.problem
        #expect(problem?.kind == .noCheck)
    }

    @Test mutating func aDrillRestoresChecksAndRemovesItsCopies() throws {
        let id = world.orderDrill()
        let ended = world.awaitResult(of: id)
        let result = try #require(ended)
        #expect(result.outcome == .checked && result.problem == nil)
        #expect(result.restored == ScriptedMachine.restoredSize)
        #expect(result.backupTime == Timestamp(milliseconds: 0))
        #expect(world.drill(of: "shop")?.verdict == result)

        let store = world.cluster.store
        let (shop, pg) = (id.name(ofCopyOf: "shop"), id.name(ofCopyOf: "pg"))
        let first = try #require(store.value(Keys.revision(pg, 1), AssemblySpecification.self)?.components.first)
        let second = try #require(world.specification(pg)?.components.first)
        #expect(first.archive?.reads == "pg" && second.archive == nil)
        #expect(second.environment[TrialContract.clientsVariable] == "shop")
        let secrets = store.keys(Keys.secretRecords(shop)).map { String($0.dropFirst(Keys.secretRecords(shop).count)) }
        #expect(secrets == ["db.\(pg)", "token"])
        let mark = try #require(store.value(Keys.organisation(shop), Ownership.self)?.trial)
        let source = try #require(mark.seeds?["\(shop).db.0"]?.sources.first)
        #expect(source.saver == InstanceID("shop.db.0") && source.snapshot?.id == "abc")

        awaitRemoval(of: id)
        world.skippedMilliseconds += TrialLimits.recordMilliseconds
        world.run(atMost: 3_000)
        #expect(world.trials.isEmpty)
    }

    @Test mutating func aFailedCommandFailsTheDrillWithoutShowingASecret() {
        world.commandEnd = TrialPlanner.CommandEnd(code: 4, output: "one\nlogin \(TrialWorld.secret)\n")
        let id = world.orderDrill(command: DrillCommand(component: "web", words: ["check"]))
        let problem = world.awaitResult(of: id)?.problem
        #expect(problem?.kind == .commandFailed)
        #expect(problem?.lastLines == ["one", "login ***"])
        #expect(world.drill(of: "shop")?.verdict?.outcome == .failed)
    }

    @Test(arguments: [false, true]) mutating func aMissingProgramOpensAnIncidentOnlyIfItIsSaved(isSaved: Bool) {
        let command = DrillCommand(component: "web", words: ["chek"])
        if isSaved {
            var setting = DrillSetting()
            setting.command = command
            var settings = AssemblySettings()
            settings.drill = setting
            world.reviseShop { $0.settings = settings }
            world.backUp()
        }
        world.commandEnd = TrialPlanner.CommandEnd(code: 127)
        let id = world.orderDrill(command: isSaved ? nil : command)
        let problem = world.awaitResult(of: id)?.problem
        let status = world.drill(of: "shop")
        let hasVerdict = status?.verdict != nil
        #expect(problem?.kind == .commandFailed && status?.last.outcome == .failed)
        #expect(hasVerdict == isSaved)
    }

    @Test mutating func aCommandStartsAgainAfterItsAgentHasRestarted() throws {
        world.commandEnd = TrialPlanner.CommandEnd(code: nil, reason: "web is not running")
        let id = world.orderDrill(command: DrillCommand(component: "web", words: ["check"]))
        world.run { $0.trial(id)?.phase == .checking }
        let key = Keys.alive(try #require(world.trial(id)?.node))
        let lease = try #require(world.cluster.store.entries[key]?.lease)
        let presence = NodePresence(since: world.now, pid: 2)
        world.cluster.store.put(key, presence, lease: lease)
        world.run(atMost: 5_000)
        #expect(world.trial(id)?.phase == .starting && world.trial(id)?.result == nil)

        world.commandEnd = TrialPlanner.CommandEnd(code: 0)
        let outcome = world.awaitResult(of: id)?.outcome
        #expect(outcome == .checked)
    }

    @Test mutating func aDatabaseWithoutABackupIsNamedWithTheNextStep() {
        world.reviseShop { shop in
            shop.components[0].container?.image = "postgres:17"
            shop.components[0].volumes = [VolumeSpecification(name: "data", path: "/var/lib/postgresql/data")]
            shop.components[0].backup = nil
        }
        let first = world.rehearse()
        let withoutBucket: String = world.awaitResult(of: first)?.problem?.text ?? ""
        #expect(withoutBucket.hasSuffix("after megam offsite set, megam update shop gives it one"))

        var offsite = OffsiteStatus(to: "s3:https://s3.test/bucket", everySeconds: 3_600)
        offsite.isAutomatic = true
        world.cluster.store.put(OffsiteStatus.key, offsite)
        let second = world.rehearse()
        let withBucket = world.awaitResult(of: second)?.problem?.text
        #expect(withBucket == "the database shop.db has no backup; megam update shop gives it one")
    }

    @Test mutating func aRestoreThatLacksFilesFailsTheDrill() {
        world.savedSize.files = 200
        world.backUp()
        let id = world.orderDrill()
        let result = world.awaitResult(of: id)
        #expect(result?.outcome == .failed && result?.problem?.kind == .incomplete)
    }

    @Test(arguments: [false, true]) mutating func anUnhealthyCopyFailsUnlessItsWallsHaveRefusedIt(refused: Bool) throws
    {
        let id = world.orderDrill()
        makeSick(id)
        world.run { $0.trial(id)?.failingSince != nil }
        let key = Keys.node(try #require(world.trial(id)?.node))
        var node = try #require(world.cluster.store.value(key, NodeRecord.self))
        var sighting = TrialObservation()
        if refused {
            sighting.refusedCallers = [InstanceID(assembly: id.name(ofCopyOf: "shop"), component: "web", index: 0)]
        }
        node.trials = [id.description: sighting]
        world.cluster.store.put(key, node)
        world.run(atMost: 2_000)
        let view = world.cluster.store.readAll()
        let symptoms = Symptoms(view, Surroundings(), IncidentView(), at: world.now, unit: 20_000) { _ in nil }
        #expect(!symptoms.all.keys.contains { $0.contains("--trial-") })

        let ended = world.awaitResult(of: id)
        let problem = try #require(ended?.problem)
        let kind: TrialProblem.Kind = refused ? .isolation : .unhealthy
        #expect(problem.kind == kind && problem.component == "web")
        #expect(problem.text.hasSuffix("shop.web.0 is unhealthy: status 500"))
    }

    @Test mutating func aRehearsalTimesTheMigrationAndTriesTheRollback() throws {
        let id = world.rehearse()
        let ended = world.awaitResult(of: id)
        let result = try #require(ended)
        #expect(result.outcome == .checked && result.rollback == .healthy)
        let timings = result.timings ?? []
        #expect(timings.map(\.component) == ["job", "web"])
        #expect(timings.map(\.isJob) == [true, false])
        #expect(world.specification("shop")?.revisionNumber == 1 && world.drill(of: "shop") == nil)
        awaitRemoval(of: id)
    }

    @Test mutating func anOldReleaseThatFailsOnTheNewSchemaIsOnlyAWarning() {
        let id = world.rehearse()
        world.run { $0.trial(id)?.phase == .rollingBack }
        makeSick(id)
        let result = world.awaitResult(of: id)
        #expect(result?.hasPassed == true && result?.rollback == .unhealthy)
    }

    @Test mutating func aFailedMigrationIsKeptUntilTheNextTry() {
        let id = world.rehearse(migration: "crash", keeps: true)
        let problem = world.awaitResult(of: id)?.problem
        #expect(problem?.kind == .updateFailed && problem?.component == "job")
        #expect(problem?.lastLines == ["out of luck"])
        world.run(atMost: 10_000)
        let name = id.name(ofCopyOf: "shop")
        #expect(!world.cluster.runs(name).isEmpty)
        world.rehearse()
        world.run { $0.trial(id)?.removedAt != nil }
        #expect(world.specification(name) == nil)
    }

    @Test mutating func aRehearsalWithoutABackupIsSkipped() {
        world = TrialWorld(hasBackup: false)
        let id = world.rehearse()
        let result = world.awaitResult(of: id)
        #expect(result?.outcome == .skipped && result?.problem?.kind == .noBackup)
        #expect(world.keysOfCopies.isEmpty)
    }

    @Test mutating func aCopyCountsAgainstTheQuotaAndWaitsOnlyForOtherTrials() {
        // Production has 300 millicores, and a trial takes 400.
        world.cluster.changeRules { $0.quota.millicores = 600 }
        let refused = world.orderDrill()
        let outcome = world.awaitResult(of: refused)?.outcome
        #expect(outcome == .noRoom && world.drill(of: "shop")?.verdict == nil)
        world.cluster.changeRules { $0.quota.millicores = 700 }
        let first = world.orderDrill()
        let second = world.orderDrill()
        _ = world.awaitResult(of: first)
        #expect(world.trial(second)?.phase == .queued && world.trial(second)?.result == nil)
        let later = world.awaitResult(of: second)?.outcome
        #expect(later == .checked)
    }

    @Test mutating func aCopyGivesWayToProduction() {
        let id = world.orderDrill()
        world.run { $0.trial(id)?.copies.last?.isLaunched == true }
        world.cluster.launch("big", [part("cache", count: 3, millicores: 700)])
        let problem = world.awaitResult(of: id)?.problem
        #expect(problem?.kind == .gaveWay)
        awaitRemoval(of: id)
        #expect(world.cluster.state("big")?.state == .running)
    }

    @Test mutating func aCopyWhoseRecordIsDeletedIsRemoved() {
        let id = world.orderDrill()
        world.run { !$0.cluster.runs(id.name(ofCopyOf: "shop")).isEmpty }
        #expect(!world.keysOfCopies.isEmpty)
        world.cluster.store.delete([id.key])
        world.run { $0.keysOfCopies.isEmpty }
        #expect(world.keysOfCopies.isEmpty)
    }

    @Test mutating func weeklyDrillsComeOneAtATimeAndSkipLargeAssemblies() {
        var offsite = OffsiteStatus(to: "s3:https://s3.test/bucket", everySeconds: 3_600)
        offsite.drillSeconds = TrialLimits.drillSeconds
        offsite.drillBytes = 1_000
        world.cluster.store.put(OffsiteStatus.key, offsite)
        world.run(atMost: 3_000)
        #expect(world.trials.isEmpty)

        world.skippedMilliseconds = 2 * day
        var mostOpen = 0
        world.run { state in
            mostOpen = max(mostOpen, state.trials.filter { $0.removedAt == nil }.count)
            return state.drill(of: "pg") != nil && state.trials.allSatisfy { $0.removedAt != nil }
        }
        #expect(mostOpen == 1)
        #expect(world.drill(of: "shop")?.last.problem?.kind == .tooLarge)
        #expect(world.drill(of: "pg")?.last.problem?.kind == .noCheck)

        // The same skip is not written again within the week.
        world.skippedMilliseconds = 5 * day
        world.run(atMost: 5_000)
        #expect(world.trials.isEmpty)
        offsite.drillBytes = nil
        world.cluster.store.put(OffsiteStatus.key, offsite)
        world.run { $0.drill(of: "shop")?.verdict != nil }
        #expect(world.drill(of: "shop")?.last.outcome == .checked)
    }
}

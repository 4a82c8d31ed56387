import CloudModel
import LaunchModel
import Testing

@testable import Scheduler

private let day: Int64 = 86_400_000

/// Previews with the real planners. The tests write what a deployment would.
@Suite struct PreviewPlannerTests {
    private var world = TrialWorld()

    private mutating func order(_ bits: UInt32 = 0x1000) -> Trial {
        let launch: Int64 = world.cluster.store.entries[Keys.specification("shop")]?.createRevision ?? 0
        var trial = Trial(
            TrialID(bits: bits), .preview, of: "shop", in: Ownership.standard, launch: launch, time: world.now,
            by: "ann@home")
        let expiry = Timestamp(milliseconds: world.now.milliseconds + day)
        trial.preview = Trial.Preview(key: "\(bits)", pullRequest: nil, expiresAt: expiry)
        trial.copies = [
            Trial.Copy(original: "shop", organisation: Ownership.standard, launch: launch, revision: 1, usage: Usage())
        ]
        world.cluster.store.put(trial.id.key, trial)
        world.run(atMost: 2_000)
        return trial
    }

    /// The shop's database and server, with 100 millicores each.
    private func file(of trial: Trial) -> AssemblySpecification {
        var components: [ComponentSpecification] = world.specification("shop")?.components ?? []
        components.removeAll { $0.name == "job" }
        for index in components.indices {
            components[index].binds = nil
            components[index].secrets = nil
            components[index].dependsOn.removeAll { $0 == "job" }
        }
        return AssemblySpecification(name: trial.copyName, components: components)
    }

    private func place(_ trial: Trial, _ file: AssemblySpecification, hasData: Bool = false) throws -> (
        specification: AssemblySpecification, placement: PreviewPlacement
    ) {
        let shape = PreviewShape(key: trial.preview?.key ?? "", original: "shop", ending: "example.com") { $0.address }
        let copied = try file.previewCopy(shape)
        let view = try #require(world.cluster.engines.last?.view)
        return (
            copied, try PreviewPlacement(trial, file: file, copy: copied, hasData: hasData, in: view, at: world.now)
        )
    }

    private func refusal(_ trial: Trial, _ file: AssemblySpecification) -> TrialProblem.Kind? {
        do { _ = try place(trial, file) } catch { return (error as? TrialProblem)?.kind }
        return nil
    }

    private mutating func launch(_ bits: UInt32 = 0x1000) throws -> Trial {
        let ordered = order(bits)
        let placed = try place(ordered, file(of: ordered))
        let ownership = try #require(placed.placement.ownership)
        var specification = placed.specification
        specification.revision = RevisionNote(number: 1, cause: .launch, time: world.now)
        let name = ordered.copyName
        let pairs: [(String, [UInt8])] = [
            (ordered.id.key, placed.placement.trial.json), (Keys.organisation(name), ownership.json),
            (Keys.specification(name), specification.json), (Keys.revision(name, 1), specification.json),
            (Keys.wanted(name), Wanted(.running).json),
        ]
        world.cluster.store.put(pairs)
        world.run { $0.cluster.state(name)?.state == .running }
        #expect(world.cluster.state(name)?.state == .running)
        return placed.placement.trial
    }

    private mutating func awaitRemoval(of id: TrialID) {
        world.run { $0.trial(id)?.removedAt != nil && $0.keysOfCopies.isEmpty }
        let (left, complaints) = (world.keysOfCopies, world.complaints)
        #expect(world.trial(id)?.removedAt != nil)
        #expect(left.isEmpty && complaints.isEmpty, "\(left) \(complaints)")
    }

    @Test mutating func aPreviewServesUntilItExpires() throws {
        let trial = try launch()
        let routes = world.cluster.store.value(Keys.routes(trial.copyName), PublishedRoutes.self)
        #expect(routes?.targets.first?.routes.first?.host == "preview-4096--shop.example.com")
        world.skippedMilliseconds += 2 * TrialLimits.workMilliseconds
        world.run(atMost: 5_000)
        #expect(world.trial(trial.id) == trial)
        world.skippedMilliseconds += day
        let problem = world.awaitResult(of: trial.id)?.problem
        #expect(problem?.kind == .timedOut)
        awaitRemoval(of: trial.id)
    }

    @Test mutating func aPreviewThatWasNeverLaunchedWaitsAndLeavesNoSecret() {
        let trial = order()
        let secret: [(String, [UInt8])] = [("\(Keys.application(trial.copyName))secrets/word", Array("drawn".utf8))]
        world.cluster.store.put(secret)
        world.skippedMilliseconds += 2 * TrialLimits.workMilliseconds
        world.run(atMost: 60_000)
        #expect(world.trial(trial.id) == trial)
        world.cancel(trial.id)
        awaitRemoval(of: trial.id)
    }

    @Test mutating func anAssemblyOfTheCopysNameWithoutTheMarkIsLeftAlone() {
        let trial = order()
        let name = trial.copyName
        let secretKey = "\(Keys.application(name))secrets/word"
        let secret: [(String, [UInt8])] = [(secretKey, Array("theirs".utf8))]
        world.cluster.store.put(secret)
        world.cluster.launch(name, [part("web")])
        world.run(atMost: 2_000)
        world.cancel(trial.id)
        world.run { $0.trial(trial.id)?.removedAt != nil }
        #expect(world.trial(trial.id)?.removedAt != nil)
        #expect(world.cluster.store.value(Keys.wanted(name), Wanted.self)?.state == .running)
        #expect(world.cluster.store.entries[secretKey] != nil)
    }

    @Test mutating func aPreviewGivesWayToALaterDrill() throws {
        // Production has 300 millicores, a preview takes 200, and a drill 400.
        world.cluster.changeRules { $0.quota.millicores = 700 }
        let trial = try launch()
        let drill = world.orderDrill()
        let outcome = world.awaitResult(of: drill)?.outcome
        #expect(outcome == .checked)
        #expect(world.trial(trial.id)?.result?.problem?.kind == .gaveWay)
        awaitRemoval(of: trial.id)
    }

    @Test mutating func previewsDoNotCountAmongTheWorkingTrials() throws {
        let first = try launch(0x1000)
        let second = try launch(0x1001)
        let drill = world.orderDrill()
        world.run(atMost: 10_000) { $0.trial(drill)?.node != nil }
        #expect(world.trial(drill)?.node != nil)
        #expect(world.trial(first.id)?.result == nil && world.trial(second.id)?.result == nil)
    }

    @Test mutating func theQuotaBoundsLaunchesAndUpdates() throws {
        world.cluster.changeRules { $0.quota.millicores = 600 }
        let running = try launch(0x1000)
        let next = order(0x1001)
        #expect(refusal(next, file(of: next)) == .noRoom)
        var larger = file(of: running)
        larger.components[1].requirements.resources.millicores = 200
        let update = try place(running, larger).placement
        #expect(update.ownership == nil && update.trial.node == running.node)
        #expect(update.trial.copies.first?.usage.millicores == 300)
        larger.components[1].requirements.resources.millicores = 201
        #expect(refusal(running, larger) == .noRoom)
        larger.components[1].requirements.resources.millicores = 0
        #expect(refusal(running, larger) == .noRoom)
    }

    @Test mutating func onlyAPersonsWordAndEqualVolumesBringProductionsData() throws {
        let trial = order()
        var written = file(of: trial)
        let empty = try place(trial, written).placement
        #expect(empty.ownership?.trial?.preview == "4096" && empty.ownership?.trial?.seeds == nil)
        let filled = try place(trial, written, hasData: true).placement
        let source = filled.ownership?.trial?.seeds?["\(trial.copyName).db.0"]?.sources.first
        #expect(source?.snapshot?.id == "abc" && filled.notes.isEmpty)
        written.components[0].volumes = [VolumeSpecification(name: "other", path: "/other")]
        let renamed = try place(trial, written, hasData: true).placement
        #expect(renamed.ownership?.trial?.seeds == nil)
        #expect(renamed.notes == ["the volume db:other begins without production's data"])
    }

    @Test mutating func anOpenPreviewDoesNotHoldUpTheWeeklyDrill() throws {
        world.skippedMilliseconds = 2 * day
        let trial = try launch()
        var offsite = OffsiteStatus(to: "s3:https://s3.test/bucket", everySeconds: 3_600)
        offsite.drillSeconds = TrialLimits.drillSeconds
        world.cluster.store.put(OffsiteStatus.key, offsite)
        world.run { $0.drill(of: "shop") != nil }
        #expect(world.drill(of: "shop")?.last.outcome == .checked)
        #expect(world.trial(trial.id)?.result == nil)
    }
}

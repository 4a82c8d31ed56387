import LaunchModel
import RunModel
import Testing

@testable import AgentCore

private typealias H = PlanHarness

/// An instance whose assignment changes under one token.
private struct Changing {
    var h = H()
    var assignment: Assignment
    var saved: InstanceRecord?

    /// Leaves the first run in preparation.
    init(_ change: (inout ComponentSpecification) -> Void = { _ in }) {
        assignment = Assignment(
            instance: H.instance, launch: 3, generation: 1, run: true, component: H.component(change))
        assignment.component.binds = [Binding(component: "db"), Binding(component: "cache", onChange: .signal)]
        assignment.bound = ["db": ["DB_HOST": "a"], "cache": ["CACHE_HOST": "a"]]
        send(.worksFor(ClusterNote(id: "c")))
        _ = h.register([H.instance: .assigned(token: 7, assignment)])
    }

    @discardableResult mutating func send(_ events: Event...) -> [Effect] {
        let effects = h.plan.handle(events, h.now)
        saved = effects.saved ?? saved
        return effects.deeds
    }

    @discardableResult mutating func change(_ change: (inout Assignment) -> Void) -> [Effect] {
        change(&assignment)
        return send(.changed([H.instance: .assigned(token: 7, assignment)]))
    }

    mutating func start(_ attempt: Int) {
        #expect(send(.prepared(H.instance, ports: [:])).starts == [H.run(attempt)])
        send(.started(H.run(attempt), pid: 42, at: h.now.wall.milliseconds))
    }

    mutating func end(_ attempt: Int, _ cause: RunModel.Cause) {
        send(.ended(H.run(attempt), h.end(.exited(code: 0), cause)))
    }

    mutating func killAgent(runLives: Bool) {
        let run = FoundInstance.Run(key: H.run(1), deadline: nil, stopGrace: .zero, mayLive: runLives)
        h = H(adopting: [FoundInstance(instance: H.instance, record: saved, runs: [run])])
    }
}

@Suite struct ChangeTests {
    @Test func aRunFollowsTheCountersOfARestoredStore() {
        func wish(generation: Int, restart: Int) -> [InstanceID: DesiredInstance] {
            var assignment = Assignment(
                instance: H.instance, launch: 3, generation: generation, run: true, component: H.component())
            assignment.restart = restart
            return [H.instance: .assigned(token: 7, assignment)]
        }
        var harness = H()
        _ = harness.register(wish(generation: 5, restart: 3))
        _ = harness.started(H.run(1))
        _ = harness.send(.unregistered)
        #expect(harness.register(wish(generation: 2, restart: 1)).deeds.isEmpty)
        #expect(harness.report?.generation == 2 && harness.report?.restart == 1)
        #expect(harness.send(.changed(wish(generation: 2, restart: 2))).deeds == [.requestStop(H.run(1))])
    }

    @Test func aBindingRestartsAtOnceAndWithoutAFailureButNotWhenItOnlyVanishes() {
        var c = Changing { $0.restart.attempts = 0 }
        c.start(1)
        #expect(c.change { $0.bound?["db"] = [:] } == [])
        #expect(c.change { ($0.bound, $0.boundVersion) = (["db": ["DB_HOST": "b"]], 2) } == [.requestStop(H.run(1))])
        #expect(c.h.report?.boundVersion == nil)
        c.end(1, .stopRequested)
        c.start(2)
        #expect([c.h.report?.boundVersion, c.h.report?.failures] == [2, nil])
    }

    @Test func aSignalWaitsUntilTheRunIsReady() {
        var c = Changing()
        c.start(1)
        let effects = c.change { $0.bound?["cache"] = ["CACHE_HOST": "b"] } + c.h.pass(.seconds(1))
        let signals = effects.compactMap { if case .rebind(_, let change) = $0 { change.signals } else { nil } }
        #expect(signals == [[], ["SIGHUP"]])
    }

    @Test func onlyARevisionRunsACompletedJobAgainEvenIfTheAgentDiesInBetween() {
        var c = Changing { $0.restart.when = .onFailure }
        c.start(1)
        c.end(1, .byItself)
        c.change { ($0.bound, $0.restart) = (["db": ["DB_HOST": "b"]], 1) }
        #expect(c.h.report?.state == .completed)
        c.change { $0.revision = 2 }
        c.killAgent(runLives: false)
        _ = c.h.register([H.instance: .assigned(token: 7, c.assignment)])
        c.start(2)
    }

    @Test func theDeadlineIsTakenAfterThePreparationAndLastingFailuresStopChangingTheReport() {
        var c = Changing { $0.onDisconnect = .stop }
        var reports: Set<Report?> = []
        for _ in 0..<20 {
            c.send(.preparing(H.run(1), "pulling"), .preparationFailed(H.instance, "no image"))
            _ = c.h.pass(.seconds(15))
            c.send(.leaseCertain(until: c.h.now.boot + .seconds(8)))
            reports.insert(c.h.report)
        }
        #expect(reports.count == Report.troublingFailures && c.h.report?.reason == "no image")
        _ = c.h.pass(.seconds(600))
        let deadline = c.h.now.boot + .seconds(8)
        #expect(c.send(.leaseCertain(until: deadline), .prepared(H.instance, ports: [:])).deadlines == [deadline])
    }

    @Test(arguments: [false, true]) func aRetiredDirectoryGoesInTimeUnlessItsInstanceReturns(returns: Bool) {
        var c = Changing()
        c.start(1)
        let order = Deletion.Subject.retired(.init(H.instance, token: 7))
        c.send(.changedDeletions([order: 9]), .changed([H.instance: .absent]))
        #expect(c.h.plan.carriedOut.isEmpty)
        c.end(1, .stopRequested)
        #expect(c.h.plan.carriedOut == [order: 9])
        #expect(c.h.pass(.seconds(99)).isEmpty)
        c.killAgent(runLives: false)
        #expect(c.h.pass(.seconds(200)).isEmpty)
        let effects = c.h.register(returns ? [H.instance: .assigned(token: 11, c.assignment)] : [:])
        #expect(effects.contains(.clear(H.instance)) != returns)
    }

    @Test func aDirectoryThatALostNodeLeftIsNotRetiredAfterItsInstanceReturned() {
        var c = Changing()
        c.start(1)
        c.send(.changed([H.instance: .absent]))
        c.end(1, .stopRequested)
        c.assignment.run = false
        c.send(.changed([H.instance: .assigned(token: 11, c.assignment)]))
        let order = Deletion.Subject.retired(.init(H.instance, token: 11))
        c.send(.changedDeletions([order: 12]), .changed([H.instance: .absent]))
        #expect(c.h.plan.carriedOut == [order: 12])
        #expect(c.h.plan.kept.values.map(\.until) == [nil])
    }

    @Test func aVolumeOfAnotherClusterIsNeitherShownNorDeleted() {
        var h = H()
        let id = VolumeRecord.ID(H.instance, name: "data")
        let effects = h.send(
            .volumeOpened(VolumeKey(cluster: "other", id), VolumeRecord(since: h.now.wall, token: 1)), .registered,
            .worksFor(ClusterNote(id: "c")), .deletions([.volume(id): 9, .volumes(assembly: "hello"): 9]))
        #expect(effects.isEmpty && h.plan.volumeRecords.isEmpty && h.plan.carriedOut.count == 2)
    }

    @Test func theSizeOfAVolumeInUseIsToldOnlyWhenItHasChangedMuch() {
        var c = Changing { $0.volumes = [VolumeSpecification(name: "data")] }
        let key = VolumeKey(cluster: "c", .init(H.instance, name: "data"))
        c.send(.volumeOpened(key, VolumeRecord(since: c.h.now.wall, token: 7, bytes: 0)))
        for (measured, told): (Int64, Int64) in [(4_096, 0), (50 << 20, 50 << 20), (52 << 20, 50 << 20)] {
            _ = c.h.pass(.seconds(300))
            c.send(.volumeMeasured(key, measured))
            #expect(c.h.plan.volumeRecords[key.id]?.bytes == told)
        }
    }

    @Test func aVolumeOutlastsTheDeleteOperationsOfItsHost() {
        var c = Changing { ($0.volumes, $0.runsLifecycle) = ([VolumeSpecification(name: "data")], true) }
        let key = VolumeKey(cluster: "c", .init(H.instance, name: "data"))
        let record = VolumeRecord(since: c.h.now.wall, token: 7)
        c.send(.volumeOpened(key, record), .storedVolumes([key.id: record]))
        c.start(1)
        c.send(.deletions([.assembly("hello"): 9, .volumes(assembly: "hello"): 9]), .changed([H.instance: .absent]))
        #expect(c.send(.ended(H.run(1), c.h.end(.exited(code: 0), .stopRequested))) == [.clear(H.instance)])
        #expect(c.send(.cleared(H.instance, true)) == [.removeVolume(key)])
    }
}

import Glibc
import LaunchModel
import RunModel
import Testing

@testable import AgentCore

private typealias H = PlanHarness

@Suite struct PlanTests {
    let web = PlanHarness.instance

    @Test func whatIsBegunIsWrittenDownFirst() {
        var harness = H()
        _ = harness.send(.registered, .assignments([web: H.wish()]))
        let effects = harness.send(.reported([web: 7]))
        guard case .save(web, let record) = effects.first, case .start(H.run(1), _, nil) = effects.last else {
            Issue.record("\(effects)")
            return
        }
        #expect(effects.count == 2)
        #expect(record.attempt == 1 && record.token == 7 && record.state == .starting)
        #expect(harness.report?.state == .starting)
    }

    @Test func anInstanceCountsAsRunningOnceItWasUpForLongEnough() {
        var harness = H()
        _ = harness.register([web: H.wish { $0.readyAfterMilliseconds = 3_000 }])
        _ = harness.started(H.run(1))
        #expect(harness.plan.nextWake(after: harness.now.boot) == harness.now.boot + .seconds(3))
        _ = harness.pass(.milliseconds(2_999))
        #expect(harness.report?.state == .starting)
        _ = harness.pass(.milliseconds(1))
        #expect(harness.report?.state == .running)
        #expect(harness.report?.pid == 42)
    }

    @Test func thePauseBeforeARestartDoublesUpToFiveMinutesOrFifteenSecondsIfItIsForEver() {
        let failures = [0, 1, 2, 8, 9, 100, .max]
        let limited = RestartPolicy(when: .onFailure, backoffMilliseconds: 1_000)
        #expect(
            failures.map { RestartRules.backoff(limited, after: $0) }
                == [1, 2, 4, 256, 300, 300, 300].map { .seconds($0) })
        let endless = RestartPolicy(backoffMilliseconds: 1_000)
        #expect(
            failures.map { RestartRules.backoff(endless, after: $0) } == [1, 2, 4, 15, 15, 15, 15].map { .seconds($0) })
        #expect(
            RestartRules.backoff(RestartPolicy(backoffMilliseconds: 86_400_000), after: 3) == .seconds(86_400))
    }

    @Test func aCrashLoopEndsInAFailureThatSaysWhatToDo() {
        var harness = H()
        _ = harness.register([web: H.wish { $0.restart = RestartPolicy(attempts: 2) }])
        for attempt in 1...2 {
            _ = harness.started(H.run(attempt))
            #expect(harness.send(.ended(H.run(attempt), harness.end(.exited(code: 3)))).starts.isEmpty)
            #expect(harness.report?.state == .waiting)
            #expect(harness.report?.reason == "ended with exit code 3")
            #expect(harness.report?.pid == nil)
            let pause = Duration.seconds(attempt)
            #expect(harness.plan.nextWake(after: harness.now.boot) == harness.now.boot + pause)
            #expect(harness.pass(pause - .milliseconds(1)).starts.isEmpty)
            #expect(harness.pass(.milliseconds(1)).starts == [H.run(attempt + 1)])
        }
        _ = harness.started(H.run(3))
        _ = harness.send(.ended(H.run(3), harness.end(.exited(code: 3))))
        #expect(harness.report?.state == .failed)
        #expect(harness.report?.reason == "ended 3 times in a row, last: ended with exit code 3")
        #expect(harness.report?.restarts == 2)
        #expect(harness.report?.lastEnd?.code == 3)
        #expect(harness.pass(.seconds(10_000)).isEmpty)
    }

    @Test func aMinuteUpBeginsTheCountingAnew() {
        var harness = H()
        _ = harness.register([web: H.wish { $0.restart = RestartPolicy(attempts: 1) }])
        for attempt in 1...5 {
            _ = harness.started(H.run(attempt))
            _ = harness.pass(.seconds(60))
            _ = harness.send(.ended(H.run(attempt), harness.end(.signalled(SIGSEGV))))
            #expect(harness.report?.state == .waiting)
            #expect(harness.pass(.seconds(1)).starts == [H.run(attempt + 1)])
        }
    }

    @Test func aHigherGenerationTriesAgainWhatHadFailed() {
        var harness = H()
        _ = harness.register([web: H.wish { $0.restart = RestartPolicy(attempts: 0) }])
        _ = harness.started(H.run(1))
        _ = harness.send(.ended(H.run(1), harness.end(.exited(code: 1))))
        #expect(harness.report?.state == .failed)
        let effects = harness.send(.changed([web: H.wish(generation: 2) { $0.restart = RestartPolicy(attempts: 0) }]))
        #expect(effects.starts == [H.run(2)])
        #expect(harness.report?.generation == 2)
        #expect(harness.report?.restarts == 0)
    }

    @Test(arguments: [
        (RestartPolicy.When.always, 0 as Int32, Report.State.waiting), (.onFailure, 0, .completed),
        (.never, 0, .completed), (.always, 1, .waiting), (.onFailure, 1, .waiting), (.never, 1, .failed),
    ])
    func thePolicyDecidesWhatAnEndMeans(_ when: RestartPolicy.When, _ code: Int32, _ state: Report.State) {
        var harness = H()
        _ = harness.register([web: H.wish { $0.restart.when = when }])
        _ = harness.started(H.run(1))
        _ = harness.send(.ended(H.run(1), harness.end(.exited(code: code))))
        #expect(harness.report?.state == state)
    }

    @Test func aCommandThatDoesNotExistFailsAtOnce() {
        var harness = H()
        _ = harness.register([web: H.wish { $0.restart.when = .onFailure }])
        _ = harness.send(.ended(H.run(1), harness.end(.notStarted(errno: ENOENT, message: "there is no command x"))))
        #expect(harness.report?.state == .failed)
        #expect(harness.report?.reason == "could not be started: there is no command x")
        #expect(harness.report?.restarts == 0)
    }

    @Test func aCommandThatDoesNotExistIsTroubleAtOnceAndTriedAgainIfItIsToRunForEver() {
        var harness = H()
        _ = harness.register([web: H.wish()])
        _ = harness.send(.ended(H.run(1), harness.end(.notStarted(errno: ENOENT, message: "there is no command x"))))
        #expect(harness.report?.state == .waiting)
        #expect(harness.report?.reason == "could not be started: there is no command x")
        #expect(harness.report?.failures == Report.troublingFailures)
        #expect(harness.pass(.seconds(15)).starts == [H.run(2)])
    }

    @Test func aNodeThatCannotStartItTriesAgainForEverAndCountsNothingAgainstIt() {
        var harness = H()
        _ = harness.register([web: H.wish { $0.restart = RestartPolicy(when: .never, attempts: 0) }])
        for attempt in 1...12 {
            _ = harness.send(.startFailed(H.run(attempt), "the disk is full"))
            #expect(harness.report?.state == .waiting)
            #expect(harness.report?.reason == "the disk is full")
            let pause = Duration.seconds(min(300, 1 << (attempt - 1)))
            #expect(harness.pass(pause - .milliseconds(1)).starts.isEmpty)
            #expect(harness.pass(.milliseconds(1)).starts == [H.run(attempt + 1)])
        }
        _ = harness.started(H.run(13))
        #expect(harness.report?.restarts == 0)
    }

    @Test func underARegistrationTheFirstRunBeginsWhenItsReportIsWritten() {
        var harness = H()
        #expect(harness.send(.registered, .assignments([web: H.wish()])).starts.isEmpty)
        #expect(harness.report?.state == .starting)
        #expect(harness.plan.awaitedTokens == [web: 7])
        #expect(harness.send(.reported([web: 7])).starts == [H.run(1)])
        // Later ones do not wait, nor does the first when the registration is over.
        _ = harness.send(.ended(H.run(1), harness.end(.exited(code: 1))))
        _ = harness.send(.unregistered)
        #expect(harness.send(.registered, .assignments([web: H.wish()])).starts.isEmpty)
        #expect(harness.pass(.seconds(1)).starts == [H.run(2)])
        var other = H()
        _ = other.send(.registered, .assignments([web: H.wish()]))
        #expect(other.send(.unregistered).starts == [H.run(1)])
    }

    @Test func aGuardThatWasKilledCountsLikeASignal() {
        var harness = H()
        _ = harness.register([web: H.wish { $0.restart.when = .onFailure }])
        _ = harness.started(H.run(1))
        _ = harness.send(.ended(H.run(1), harness.end(.lost)))
        #expect(harness.report?.state == .waiting)
        #expect(harness.pass(.seconds(1)).starts == [H.run(2)])
    }

    @Test func aMissingAssignmentStopsItAndKeepsItsDirectory() {
        var harness = H()
        _ = harness.register([web: H.wish()])
        _ = harness.started(H.run(1))
        #expect(harness.send(.changed([web: .absent])).deeds == [.requestStop(H.run(1))])
        #expect(
            harness.send(.ended(H.run(1), harness.end(.signalled(SIGTERM), .stopRequested))).deeds == [.measure(web)])
        #expect(harness.report == nil)
        #expect(harness.send(.measured(web, 4_096)).deeds.isEmpty)
        #expect(harness.plan.kept.mapValues(\.bytes) == [KeptDirectory.ID(web, token: 7): 4_096])
        // The same launch finds it again, another one does not.
        _ = harness.send(.changed([web: H.wish(token: 9)]))
        #expect(harness.plan.kept.isEmpty)
        #expect(harness.send(.reported([web: 9])).starts == [H.run(1, token: 9)])
    }

    @Test func aDirectoryOfAnotherLaunchMakesRoomAndIsKept() throws {
        var harness = H()
        _ = harness.register([web: H.wish()])
        _ = harness.started(H.run(1))
        _ = harness.send(.changed([web: .absent]), .ended(H.run(1), harness.end(.exited(code: 0))))
        let another = Assignment(instance: web, launch: 8, generation: 1, run: true, component: H.component())
        let deeds = harness.send(.measured(web, 1), .changed([web: .assigned(token: 9, another)])).deeds
        guard case .moveAway(web, let record) = deeds.first, let kept = record.kept else {
            Issue.record("\(deeds)")
            return
        }
        let id = KeptDirectory.ID(web, token: 7)
        _ = harness.send(.movedAway(id, kept), .cleared(web, true))
        #expect(harness.plan.kept == [id: kept])
        #expect(harness.send(.reported([web: 9])).starts == [H.run(1, token: 9)])
        // An order of before the new launch is about the old one alone.
        #expect(harness.send(.changedDeletions([.assembly("hello"): 8])).deeds == [.remove(id)])
        #expect(harness.plan.carriedOut.isEmpty)
        _ = harness.send(.removed(id, true))
        #expect(harness.plan.carriedOut == [.assembly("hello"): 8])
    }

    @Test func anOrderWaitsForTheNodeAndDeletesWhatWasThereBeforeIt() {
        let record = { () -> InstanceRecord in
            var record = InstanceRecord(token: 7, assignment: nil, since: Timestamp(milliseconds: 0))
            (record.attempt, record.kept) = (1, KeptDirectory(since: Timestamp(milliseconds: 0), bytes: 5))
            return record
        }()
        var harness = H(adopting: [FoundInstance(instance: web, record: record, runs: [])])
        #expect(harness.adopted.isEmpty)
        #expect(harness.send(.registered, .deletions([.assembly("hello"): 7]), .assignments([:])).deeds.isEmpty)
        #expect(harness.plan.carriedOut == [.assembly("hello"): 7])
        #expect(harness.send(.changedDeletions([.assembly("hello"): 8])).deeds == [.clear(web)])
    }

    @Test func whatIsOfAnotherClusterIsStoppedAndKeptAndNoOrderOfThisOneIsAboutIt() throws {
        var harness = H()
        _ = harness.send(.registered, .worksFor(ClusterNote(id: "a")))
        _ = harness.register([web: H.wish()])
        _ = harness.started(H.run(1))
        // A person has the node adopted by cluster b, which has an assembly of that name, and an assignment of that token.
        _ = harness.send(.unregistered)
        let events: [Event] = [
            .registered, .worksFor(ClusterNote(id: "b", first: "a")), .deletions([.assembly("hello"): 1_000]),
            .assignments([web: H.wish()]),
        ]
        #expect(harness.plan.handle(events, harness.now).deeds == [.requestStop(H.run(1))])
        #expect(harness.report == nil)
        let deeds = harness.send(.ended(H.run(1), harness.end(.signalled(SIGTERM), .stopRequested))).deeds
        guard case .moveAway(web, let record) = deeds.first else {
            Issue.record("\(deeds)")
            return
        }
        #expect(record.kept?.cluster == "a")
        let id = KeptDirectory.ID(web, token: 7)
        #expect(harness.send(.movedAway(id, try #require(record.kept)), .cleared(web, true)).deeds.isEmpty)
        #expect(harness.send(.changedDeletions([.directory(id): 1_001])).deeds == [.remove(id)])
    }

    @Test func whatHasCompletedStaysSoThroughStopsStartsAndAnotherDisk() {
        var harness = H()
        let job = { (generation: Int, run: Bool) in
            H.wish(generation: generation, run: run) { $0.restart.when = .never }
        }
        _ = harness.register([web: job(1, true)])
        _ = harness.started(H.run(1))
        _ = harness.send(.ended(H.run(1), harness.end(.exited(code: 0))))
        for wish in [job(1, false), job(2, true), job(3, true)] {
            #expect(harness.send(.changed([web: wish])).starts.isEmpty)
            #expect(harness.report?.state == .completed)
        }
        #expect(harness.report?.generation == 3)
        guard let report = harness.report else { return }
        var other = H()
        #expect(other.send(.registered, .storedEnds([web: report]), .assignments([web: job(4, true)])).starts.isEmpty)
        #expect(other.report?.state == .completed)
        #expect(other.send(.reported([web: 7])).starts.isEmpty)
    }

    @Test func alwaysNeverGivesUpAndSaysThatSomethingIsWrong() {
        var harness = H()
        _ = harness.register([web: H.wish()])
        for attempt in 1...12 {
            _ = harness.started(H.run(attempt))
            _ = harness.send(.ended(H.run(attempt), harness.end(.exited(code: 1))))
            #expect(harness.report?.state == .waiting)
            #expect(harness.report?.failures == attempt)
            #expect(harness.pass(.seconds(15)).starts == [H.run(attempt + 1)])
        }
    }

    @Test func itsReportIsGoneOnlyOnceItIsDeadAndDeletedAsOrdered() {
        var harness = H()
        _ = harness.register([web: H.wish { $0.stopGraceMilliseconds = 2_000 }])
        _ = harness.started(H.run(1))
        #expect(
            harness.send(.changedDeletions([.assembly("hello"): 8]), .changed([web: .absent])).deeds == [
                .requestStop(H.run(1))
            ])
        #expect(harness.pass(.seconds(6)).isEmpty)
        // The guard does not answer: it is killed five seconds after the grace.
        #expect(harness.pass(.seconds(1)).deeds == [.kill(H.run(1))])
        #expect(harness.report != nil)
        #expect(harness.send(.killFailed(H.run(1))).isEmpty)
        #expect(harness.pass(.seconds(5)).deeds == [.kill(H.run(1))])
        #expect(harness.send(.ended(H.run(1), harness.end(.lost, .stopRequested))).deeds == [.clear(web)])
        #expect(harness.report != nil)
        #expect(harness.send(.cleared(web, false)).isEmpty)
        #expect(harness.pass(.seconds(5)).deeds == [.clear(web)])
        _ = harness.send(.cleared(web, true))
        #expect(harness.report == nil)
        #expect(!harness.plan.knows(web))
    }

    @Test func anotherAssignmentBeginsWhenNothingIsLeftOfTheOldOne() {
        var harness = H()
        _ = harness.register([web: H.wish()])
        _ = harness.started(H.run(1))
        #expect(harness.send(.changed([web: H.wish(token: 9)])).deeds == [.requestStop(H.run(1))])
        #expect(harness.send(.ended(H.run(1), harness.end(.signalled(SIGTERM), .stopRequested))).starts.isEmpty)
        #expect(harness.send(.reported([web: 9])).starts == [H.run(1, token: 9)])
        #expect(harness.report?.token == 9)
    }

    @Test func aStoppedInstanceIsReportedAndStartsAgain() {
        var harness = H()
        _ = harness.register([web: H.wish()])
        _ = harness.started(H.run(1))
        #expect(harness.send(.changed([web: H.wish(run: false)])).deeds == [.requestStop(H.run(1))])
        _ = harness.send(.ended(H.run(1), harness.end(.signalled(SIGTERM), .stopRequested)))
        #expect(harness.report?.state == .stopped)
        #expect(harness.send(.changed([web: H.wish(generation: 2)])).starts == [H.run(2)])
    }

    @Test func anInstanceThatNeverRanIsNotReportedWhileItIsNotToRun() {
        var harness = H()
        #expect(harness.register([web: H.wish(run: false)]).starts.isEmpty)
        #expect(harness.report == nil)
        #expect(harness.send(.changed([web: H.wish()]), .reported([web: 7])).starts == [H.run(1)])
    }

    @Test func whatCannotBeReadHasFailedButStopsNothing() {
        var harness = H()
        _ = harness.register([web: .unreadable(token: 7, reason: "no JSON")])
        #expect(harness.report?.state == .failed)
        #expect(harness.report?.reason == "no JSON")
        #expect(harness.send(.changed([web: H.wish()])).starts == [H.run(1)])
        _ = harness.started(H.run(1))
        #expect(harness.send(.changed([web: .unreadable(token: 7, reason: "no JSON")])).deeds.isEmpty)
        #expect(harness.report?.state != .failed)
    }

    @Test func outputsAreReported() {
        var harness = H()
        _ = harness.register([web: H.wish()])
        _ = harness.started(H.run(1))
        _ = harness.send(.outputs(H.run(1), ["url": "x"]))
        #expect(harness.report?.outputs == ["url": "x"])
        _ = harness.send(.outputs(H.run(2), ["url": "of no run"]))
        #expect(harness.report?.outputs == ["url": "x"])
    }
}

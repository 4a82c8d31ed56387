import LaunchModel
import SeededRandom
import Testing

@testable import Deployments

/// Returns a source whose first commit, with the content `one`, runs.
private func launched() async throws -> FollowedSource {
    var source = FollowedSource()
    source.world.push("one")
    try await source.run()
    return source
}

/// Returns such a source with previews for two requests, and the open request 1.
private func previewing() async throws -> FollowedSource {
    var source = try await launched()
    let head = source.world.commit("change")
    source.world.switchPreviewsOn(limit: 2)
    source.world.forge.pulls[1] = SimulatedForge.Pull(head: head)
    try await source.run()
    return source
}

@Suite struct GitFollowingTests {
    @Test func aPushIsPendingAndThenDeployed() async throws {
        var source = try await launched()
        let commit = source.world.push("two")
        source.world.nudge()
        try await source.work()
        #expect(source.status(of: commit) == "pending: deploying")
        try await source.run()
        #expect(source.status(of: commit) == "success: deployed as revision 2")
        #expect(source.world.running == "two")
    }

    @Test func aCommitsStatusFollowsARollbackAndItsReturn() async throws {
        var source = try await launched()
        let commit = source.world.push("two")
        try await source.run()
        source.world.rollBack(to: "one")
        try await source.run()
        #expect(source.status(of: commit)?.hasPrefix("error: not live") == true)
        source.world.rollBack(to: "two")
        try await source.run()
        #expect(source.status(of: commit) == "success: deployed")
    }

    @Test(arguments: ["needs a value", nil]) func onlyACommitThatLacksAValueIsTriedAgainWithOne(content: String?)
        async throws
    {
        var source = FollowedSource()
        source.world.push(content)
        try await source.run()
        #expect(source.world.status.head?.failure != nil)
        source.world.setValue()
        try await source.run()
        #expect(source.world.production.map { $0.state } == (content == nil ? [.failed] : [.failed, .succeeded]))
    }

    @Test func aValueDoesNotDeployAFailedCommitOverALaterRollback() async throws {
        var source = try await launched()
        source.world.push("needs a value")
        try await source.run()
        source.world.rollBack(to: "earlier")
        try await source.run()
        source.world.setValue()
        try await source.run()
        #expect(source.world.running == "earlier")
    }

    @Test func neitherABotNorAnUnrelatedRequestTakesAPlace() async throws {
        var source = try await launched()
        source.world.switchPreviewsOn(limit: 1)
        for (number, content) in [1: "one", 2: "bump", 3: "change", 4: "other"] {
            let head = source.world.commit(content)
            source.world.forge.pulls[number] = SimulatedForge.Pull(head: head, isOfBot: number == 2)
        }
        try await source.run()
        #expect(source.world.livePreviews == ["3"])
        #expect(source.world.forge.texts(on: 1).isEmpty && source.world.forge.texts(on: 2).isEmpty)
        #expect(source.world.status.bots == 1)
        #expect(source.world.status.pulls.filter { $0.isWaiting == true }.map { $0.number } == [4])
    }

    @Test func anIdleSourceMakesNoCallThatCounts() async throws {
        var source = try await previewing()
        let before = source.world.forge.countedCalls
        try await source.run(seconds: 300)
        #expect(source.world.forge.countedCalls == before)
    }

    @Test(arguments: [
        (ForgeAnswer(status: 429, headers: ["retry-after": "90"]), 90),
        (ForgeAnswer(status: 403, headers: ["x-ratelimit-remaining": "0", "x-ratelimit-reset": "220"]), 200),
        (ForgeAnswer(status: 403, body: #"{"message":"You have exceeded a secondary rate limit."}"#), 60),
    ])
    func aThrottledSourceWaitsAsItIsTold(refusal: ForgeAnswer, seconds: Int) async throws {
        var source = try await previewing()
        let before = source.world.forge.countedCalls
        source.world.forge.throttle = refusal
        let commit = source.world.push("two")
        try await source.run(seconds: seconds - 1)
        #expect(source.world.forge.countedCalls == before + 1)
        #expect(source.world.status.forgeFault?.kind == .busy)
        #expect(source.world.running == "two")
        source.world.forge.throttle = nil
        try await source.run()
        #expect(source.status(of: commit)?.hasPrefix("success") == true)
    }

    @Test func aBrokenCommitIsTriedOnceAlsoByANewLeader() async throws {
        var source = try await launched()
        let broken = source.world.push(nil)
        try await source.run()
        source.changeLeader()
        try await source.run()
        let fetches = source.world.fetched.filter { $0 == broken }.count
        #expect(fetches == 1)
        #expect(source.status(of: broken) == "failure: failed; see the log")
        #expect(source.world.running == "one")
    }

    @Test func ofTwoQuickPushesTheLastWins() async throws {
        var source = try await launched()
        let first = source.world.push("two")
        source.world.nudge()
        try await source.work()
        source.world.push("three")
        source.world.nudge()
        try await source.run()
        #expect(source.status(of: first) == "error: replaced by a later push")
        let revisions: [Int?] = source.world.production.map { $0.revision }
        #expect(revisions == [1, nil, 3])
    }

    @Test func aRollbackOutlastsACommitThatChangesNothingAndEndsWithANewOrder() async throws {
        var source = try await launched()
        source.world.push("two")
        try await source.run()
        source.world.rollBack(to: "one")
        let same = source.world.push("two")
        try await source.run()
        #expect(source.status(of: same)?.hasPrefix("error: not live") == true)
        #expect(source.world.running == "one")
        source.world.changeSource { $0.order = "second" }
        try await source.run()
        #expect(source.world.running == "two")
    }

    @Test func aRollbackCancelsAnEarlierPushThatStillBuilds() async throws {
        var source = try await launched()
        let commit = source.world.push("two")
        source.world.nudge()
        try await source.work()
        source.world.rollBack(to: "zero")
        try await source.run()
        #expect(source.world.running == "zero")
        #expect(source.status(of: commit) == "error: cancelled")
    }

    @Test func aRewindIsSeenAlthoughTheLeaderDiedBeforeItsStatus() async throws {
        var source = try await launched()
        let first = source.world.head
        source.world.push("two")
        source.world.nudge()
        source.world.deathPercent = 100
        try await source.work()
        source.world.deathPercent = 0
        for _ in 0..<3 { source.world.tick() }
        #expect(source.world.running == "two")
        source.world.head = first
        try await source.run()
        #expect(source.world.running == "one")
    }

    @Test(arguments: zip([GitFault.Kind.tooLarge, .incomplete, .unreachable], [1, 1, 3]))
    func aFetchThatFailsEndsAsAFailedDeployment(kind: GitFault.Kind, fetches: Int) async throws {
        var source = try await launched()
        source.world.fetchFault = GitFault(kind, "no luck")
        source.world.push("two")
        try await source.run(seconds: 20)
        #expect(source.world.fetched.count == 1 + fetches)
        #expect(source.world.production.last?.reason?.text == "no luck")
        #expect(source.world.status.fault == nil)
    }

    @Test func busyNodesFailNoCommit() async throws {
        var source = try await launched()
        source.world.fetchFault = GitFault(.busy, "no node")
        source.world.push("two")
        try await source.run(seconds: 20)
        #expect(source.world.status.fault?.kind == GitFault.Kind.busy)
        source.world.fetchFault = nil
        try await source.run()
        #expect(source.world.running == "two")
    }

    @Test func aLastingFaultIsWrittenOnceAndASuccessClearsIt() async throws {
        var source = try await launched()
        source.world.forge.outage = 401
        let commit = source.world.push("two")
        try await source.run()
        source.world.lookFault = GitFault(.denied, "refused after 3 ms")
        try await source.run()
        let writes = source.world.writes
        source.world.lookFault = GitFault(.denied, "refused by another proxy after 14 ms")
        try await source.run()
        #expect(source.world.writes == writes)
        #expect(source.world.status.forgeFault?.kind == GitFault.Kind.denied)
        source.world.lookFault = nil
        source.world.forge.outage = nil
        try await source.run()
        #expect(source.world.status.fault == nil)
        #expect(source.world.status.forgeFault == nil)
        #expect(source.status(of: commit) == "success: deployed as revision 2")
    }

    @Test func aFaultOfAnotherCauseReplacesTheStoredOne() async throws {
        var source = try await launched()
        source.world.forge.outage = 401
        source.world.push("two")
        try await source.run()
        source.world.forge.outage = nil
        source.world.forge.isReadOnly = true
        source.world.lookFault = GitFault(.unreachable, "first words", cause: GitFault.Cause(.unknownHost))
        try await source.run()
        source.world.lookFault = GitFault(.unreachable, "other words", cause: GitFault.Cause(.timedOut))
        try await source.run()
        let text: String = source.world.status.forgeFault?.text ?? ""
        #expect(text.contains("status 403"))
        #expect(text.contains("Commit statuses: write"))
        #expect(source.world.status.fault?.text == "other words")
        let writes = source.world.writes
        try await source.run()
        #expect(source.world.writes == writes)
    }

    @Test func aCommitThatGiteaHasLostGetsNoStatusAndIsNoFault() async throws {
        var source = try await launched()
        source.world.changeSource { $0.forge?.kind = .gitea }
        let commit = source.world.push("two")
        source.world.forge.lostCommits = [commit]
        try await source.run()
        #expect(source.world.running == "two")
        #expect(source.world.status.reports.isEmpty)
        #expect(source.world.status.forgeFault == nil)
    }

    @Test func aFailedPreviewAsksForNoPasswordAndANewOrderTriesItOnceMore() async throws {
        var source = try await previewing()
        let sound: String = source.world.forge.pulls[1]?.head ?? ""
        let broken = source.world.commit(nil)
        source.world.forge.pulls[2] = SimulatedForge.Pull(head: broken)
        try await source.run()
        let text = try #require(source.world.forge.texts(on: 2).first)
        #expect(text.contains("has failed"))
        #expect(!text.contains("password"))
        source.world.changeSource { $0.order = "second" }
        try await source.run()
        let ofBroken: Int = source.world.fetched.filter { $0 == broken }.count
        let ofSound: Int = source.world.fetched.filter { $0 == sound }.count
        #expect(ofBroken == 2)
        #expect(ofSound == 1)
        let attempt: GitStatus.Attempt? = source.world.status.pulls.last?.attempt
        #expect(attempt?.deployment == 2)
    }

    @Test func aPushDoesNotBringADestroyedAssemblyBack() async throws {
        var source = try await launched()
        source.world.facts?.assembly = nil
        source.world.push("two")
        try await source.run()
        #expect(source.world.production.count == 1)
        #expect(source.world.facts == nil)
    }

    @Test func aRemovedSourceClosesItsStatusesAndPreviews() async throws {
        var source = try await previewing()
        let commit = source.world.push("two")
        source.world.nudge()
        try await source.work()
        let now = source.world.now
        source.world.changeSource { $0.removedAt = now }
        try await source.run()
        #expect(source.status(of: commit) == "error: the source was removed")
        #expect(source.world.running == "one")
        #expect(source.world.livePreviews.isEmpty)
        #expect(source.world.forge.texts(on: 1).last?.hasSuffix("The preview was removed.") == true)
        #expect(source.world.facts == nil)
    }

    @Test func aForkIsOnlyCountedAndAThirdRequestWaits() async throws {
        var source = try await previewing()
        let heads: [String] = ["fork", "second", "third"].map { source.world.commit($0) }
        source.world.forge.pulls[2] = SimulatedForge.Pull(head: heads[0], isFork: true)
        source.world.forge.pulls[3] = SimulatedForge.Pull(head: heads[1])
        source.world.forge.pulls[4] = SimulatedForge.Pull(head: heads[2])
        try await source.run()
        #expect(source.world.livePreviews == ["1", "3"])
        #expect(source.world.status.forks == 1)
        let fetched = Set(source.world.fetched)
        #expect(fetched.isDisjoint(with: [heads[0], heads[2]]))
        #expect(source.world.forge.texts(on: 2).isEmpty)
        source.world.forge.pulls[1]?.isOpen = false
        try await source.run()
        #expect(source.world.livePreviews == ["3", "4"])
        #expect(source.status(of: heads[2], in: "megam/shop/preview") == "success: deployed as revision 1")
    }

    @Test func theCommentHasTheAddressAndNoPasswordAndIsPostedAgainAfterItsDeletion() async throws {
        var source = try await previewing()
        let text = try #require(source.world.forge.texts(on: 1).first)
        #expect(text.hasPrefix("<!-- megam preview red/shop "))
        #expect(text.contains("https://preview-1--shop.test"))
        #expect(!text.contains("the-password"))
        source.world.forge.comments[1] = []
        let next = source.world.commit("more")
        source.world.forge.pulls[1]?.head = next
        try await source.run()
        let mentions: [Bool] = source.world.forge.texts(on: 1).map { $0.contains(next) }
        #expect(mentions == [true])
    }

    @Test func aStrangersCopyOfAnotherRequestsCommentIsNotTakenOver() async throws {
        var source = try await previewing()
        let copied = try #require(source.world.forge.texts(on: 1).first)
        source.world.forge.comments[2] = [SimulatedForge.Remark(id: 1_000, body: copied)]
        let head = source.world.commit("second")
        source.world.forge.pulls[2] = SimulatedForge.Pull(head: head)
        try await source.run()
        let texts: [String] = source.world.forge.texts(on: 2)
        #expect(texts.count == 2)
        #expect(texts.first == copied)
    }

    @Test(arguments: [401, 404, 429, 500]) func aFailingForgeEndsNoPreview(status: Int) async throws {
        var source = try await previewing()
        source.world.forge.outage = status
        try await source.run()
        #expect(source.world.livePreviews == ["1"])
        #expect(source.world.status.forgeFault != nil)
    }

    @Test func anExpiredPreviewWaitsForAPushAndOneThatGaveWayDoesNot() async throws {
        var source = try await previewing()
        source.world.endPreview("1", because: .gaveWay)
        try await source.run()
        #expect(source.world.livePreviews == ["1"])
        source.world.endPreview("1", because: .timedOut)
        try await source.run()
        #expect(source.world.livePreviews.isEmpty)
        let next = source.world.commit("change")
        source.world.forge.pulls[1]?.head = next
        try await source.run()
        #expect(source.world.livePreviews == ["1"])
    }

    @Test(arguments: UInt64(1)...UInt64(25))
    func afterAnyHistoryTheLastHeadRunsAndTheForgeIsCurrent(seed: UInt64) async throws {
        var source = try await previewing()
        let world = source.world
        world.random = SplitMix64(seed: seed)
        world.deathPercent = 15
        var pushed: [String] = [world.head]
        for _ in 0..<80 {
            Self.disturb(world, &pushed)
            let seconds = world.random.next(below: 3)
            try await source.work()
            try await source.run(seconds: seconds)
        }
        world.deathPercent = 0
        world.forge.outage = nil
        world.fetchFault = nil
        try await source.run(seconds: 120)

        if let content = world.contents[world.head] {
            #expect(world.running == content)
        } else {
            #expect(world.production.last?.source.commit?.id == world.head)
        }
        let tried: [String] = world.production.compactMap { $0.source.commit?.id }
        let repeats = zip(tried, tried.dropFirst()).filter { $0.0 == $0.1 }.count
        #expect(repeats == 0)
        let pending = world.forge.statuses.values.filter { $0.hasPrefix("pending") }.count
        #expect(pending == 0)
        var wanted = 0
        for (number, pull) in world.forge.pulls {
            let texts = world.forge.texts(on: number)
            if pull.isOpen, !pull.isFork {
                wanted += 1
                #expect(texts.count == 1)
            } else {
                let outdated = texts.filter { !$0.hasSuffix("The preview was removed.") }.count
                #expect(texts.count <= 1 && outdated == 0)
                #expect(!world.livePreviews.contains(String(number)))
            }
        }
        #expect(world.livePreviews.count == min(wanted, 2))
        let writes = world.writes
        source.changeLeader()
        try await source.run()
        #expect(world.writes == writes)
    }

    /// Does one thing that a person, the forge or a node may do. Only some pushes send a webhook.
    private static func disturb(_ world: SimulatedGit, _ pushed: inout [String]) {
        let contents: [String?] = ["one", "two", "three", nil]
        let content: String? = contents[world.random.next(below: contents.count)]
        let number = 1 + world.random.next(below: 5)
        let isRare = world.random.next(below: 3) == 0
        switch world.random.next(below: 8) {
        case 0, 1: pushed.append(world.push(content))
        case 2:
            let index = world.random.next(below: pushed.count)
            world.head = pushed[index]
        case 3, 4:
            let head = world.commit(content.map { "\($0) and a change" })
            world.forge.pulls[number] = SimulatedForge.Pull(head: head, isFork: number == 5)
        case 5: world.forge.pulls[number]?.isOpen = false
        case 6: world.forge.outage = isRare ? 503 : nil
        default: world.fetchFault = isRare ? GitFault(.busy, "no node") : nil
        }
        if world.random.next(below: 2) == 0 { world.nudge() }
    }
}

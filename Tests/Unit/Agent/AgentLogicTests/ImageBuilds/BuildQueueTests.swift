import LaunchModel
import Synchronization
import Testing

@testable import Agent

private func order(_ assembly: String) -> BuildOrder {
    BuildOrder(
        assembly: assembly, recipe: ImageBuild(context: FileBundle(digest: "", bytes: 0), dockerfile: "Dockerfile"))
}

extension BuildQueue {
    /// Asks again while the build is under way, as megam does.
    fileprivate func result(of order: BuildOrder) async -> BuildOrder.Answer {
        await ask(order, awaiting: "the build's end") { $0.imageId != nil || $0.failure != nil }
    }

    /// Returns the first answer that meets a condition. After 12,000 others it fails the test, and returns the last one.
    ///
    /// It counts answers and not time, because the tests that compute beside it can hold all threads for minutes.
    fileprivate func ask(_ order: BuildOrder, awaiting goal: String, until isMet: @Sendable (BuildOrder.Answer) -> Bool)
        async -> BuildOrder.Answer
    {
        var answersLeft = 12_000
        while true {
            let latest = await answer(order)
            if isMet(latest) { return latest }
            answersLeft -= 1
            guard answersLeft > 0 else {
                Issue.record("waited in vain for \(goal); the last answer was \(latest)")
                return latest
            }
            // A caller that lacks lines is answered at once, and without a pause it would keep the build from ending.
            try? await Task.sleep(for: .milliseconds(5))
        }
    }
}

@Suite final class BuildQueueTests: Sendable {
    private struct Failure: Error {}

    private let builds = Mutex(0)

    private func countBuild() -> Int {
        builds.withLock { count in
            count += 1
            return count
        }
    }

    @Test func theSameOrderJoinsItsBuildButAnotherAssemblyGetsItsOwn() async {
        let queue = BuildQueue { _, _ in ("image-\(self.countBuild())", []) }
        async let first = queue.result(of: order("shop"))
        async let second = queue.result(of: order("shop"))
        #expect(await [first.imageId, second.imageId] == ["image-1", "image-1"])
        #expect(await queue.result(of: order("blog")).imageId == "image-2")
    }

    @Test func aFailureComesWithItsLogAndTheNextOrderBuildsAgain() async {
        let queue = BuildQueue { _, log in
            guard self.countBuild() == 1 else { return ("image", []) }
            log.add("no network\n")
            throw Failure()
        }
        let failed = await queue.result(of: order("shop"))
        #expect(failed.failure != nil && failed.log == ["no network"])
        #expect(await queue.result(of: order("shop")).imageId == "image")
    }

    @Test func aQuickBuildTakesOneCall() async {
        let queue = BuildQueue { _, log in
            log.add("one\n")
            return ("image", [])
        }
        // On a busy machine a call may end before its build has had a turn.
        var image: String?
        for attempt in 0..<60 where image == nil { image = await queue.answer(order("shop\(attempt)")).imageId }
        #expect(image == "image")
    }

    @Test func theLastLinesOfALongerBuildAreAnsweredBeforeTheResult() async {
        let (go, signal) = AsyncStream.makeStream(of: Void.self)
        let queue = BuildQueue { _, log in
            for await _ in go {}
            log.add("one\nunfinished")
            return ("image", [])
        }
        _ = await queue.answer(order("shop"))
        signal.finish()
        let answer = await queue.ask(order("shop"), awaiting: "two lines") {
            $0.imageId != nil || $0.output?.lines.count == 2
        }
        #expect(answer.imageId == nil && answer.output?.lines == ["one", "unfinished"])
        #expect(await queue.answer(order("shop")).imageId == "image")
    }

    @Test func aCallerThatCountsItsLinesGetsAllOthersWithTheResult() async throws {
        let queue = BuildQueue { _, log in
            for number in 0..<1_500 { log.add("\(number)\n") }
            return ("image", [])
        }
        var counting = order("shop")
        counting.seenLines = [:]
        let whole = try #require(await queue.result(of: counting).output)
        #expect(whole.offset == 0 && whole.lines.count == 1_500)
        counting.seenLines = [whole.attempt: 1_499]
        let rest = await queue.answer(counting)
        #expect(rest.imageId == "image" && rest.output?.lines == ["1499"])
    }

    @Test func aCancelledBuildStopsAndTheNextOrderBuildsAgain() async {
        let (never, keeper) = AsyncStream.makeStream(of: Void.self)
        let (stopped, signal) = AsyncStream.makeStream(of: Void.self)
        let queue = BuildQueue { _, log in
            guard self.countBuild() == 1 else { return ("second", []) }
            log.add("one\n")
            for await _ in never {}
            signal.finish()
            return ("first", [])
        }
        var call = order("shop")
        call.seenLines = [:]
        _ = await queue.ask(call, awaiting: "the first line") { !$0.log.isEmpty }
        call.isCancelled = true
        _ = await queue.answer(call)
        for await _ in stopped {}
        #expect(await queue.result(of: order("shop")).imageId == "second")
        keeper.finish()
    }

    @Test func linesKeepTheirNumbersWhenOlderOnesAreDropped() {
        let log = BuildLog()
        for number in 0..<1_500 { log.add("\(number)\n") }
        #expect(log.output.offset == 500 && log.output.lines == (500..<1_500).map { "\($0)" })
    }

    @Test func theLogNamesTheImagesOfStepsInTheWordsOfBothEngines() {
        let log = BuildLog()
        log.add("--> 0123456789a\n ---> 0123456789ab\n ---> Running in ba9876543210\n--> 1\nno end--> aaaaaaaaaaa\n")
        #expect(log.steps == ["0123456789a", "0123456789ab", "aaaaaaaaaaa"])
    }

    @Test func theLogKeepsItsLastLinesAndCutsLongOnes() {
        let log = BuildLog()
        for number in 1...100 { log.add("step \(number)\r\n") }
        log.add(String(repeating: "x", count: 5_000))
        #expect(log.lines == (61...100).map { "step \($0)" } + [String(repeating: "x", count: 400) + "…"])
    }
}

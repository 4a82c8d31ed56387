import Logging
import Synchronization
import Testing
import Waiting

private struct Broken: Error { var number = 0 }

/// Keeps a loop's log lines and reports in their order.
private final class Journal: Sendable {
    private struct Handler: LogHandler {
        let journal: Journal
        var logLevel = Logger.Level.info
        var metadata = Logger.Metadata()

        subscript(metadataKey key: String) -> Logger.Metadata.Value? {
            get { metadata[key] }
            set { metadata[key] = newValue }
        }

        func log(event: LogEvent) { journal.add("\(event.level): \(event.message)") }
    }

    private let entries = Mutex<[String]>([])

    var all: [String] { entries.withLock { $0 } }

    func add(_ entry: String) { entries.withLock { $0.append(entry) } }

    func loop(wakeup: Wakeup? = nil, retry: Duration = .milliseconds(1)) -> ControlLoop {
        let logger = Logger(label: "test") { _ in Handler(journal: self) }
        return ControlLoop(to: "work", logger: logger, wakeup: wakeup, retries: retry...retry) { health in
            if case .failing = health { self.add("failing") } else { self.add("\(health)") }
        }
    }
}

@Suite(.timeLimit(.minutes(2))) struct ControlLoopTests {
    private let journal = Journal()
    private let warning = "warning: cannot work; trying again"
    private let failure = Result<ControlLoop.Next, Broken>.failure(Broken())

    /// Returns the entries between the loop's start and its end.
    private func play(_ rounds: [Result<ControlLoop.Next, Broken>]) async -> [String] {
        var rest = rounds[...]
        await journal.loop().run { try rest.popFirst()?.get() ?? .stop }
        #expect(journal.all.first == "starting" && journal.all.last == "fine")
        return journal.all.dropFirst().dropLast()
    }

    @Test func shortFailuresStayQuiet() async {
        #expect(await play([failure, failure, .success(.after(.zero)), failure, failure]) == ["fine", "fine"])
    }

    @Test func aLastingFailureWarnsOnceForEachReason() async {
        let entries = await play([failure, failure, failure, failure, .failure(Broken(number: 1))])
        #expect(entries == [warning, "failing", "failing", warning, "failing", "info: can work again", "fine"])
    }

    @Test func aRoundThatIsNotReadyEndsNoFailure() async {
        let entries = await play([failure, failure, .success(.notReady(retryAfter: .zero)), failure])
        #expect(entries == [warning, "failing", "info: can work again", "fine"])
    }

    @Test func changesDuringARoundCauseOneMore() async throws {
        let wakeup = Wakeup()
        let task = Task {
            await journal.loop(wakeup: wakeup).run {
                if !journal.all.contains("round") { for _ in 0..<5 { wakeup.signal() } }
                journal.add("round")
                return .after(nil, gap: .zero)
            }
        }
        for expected in 2...3 {
            try await poll(every: .milliseconds(20), pausingFirst: true) { rounds >= expected }
            #expect(rounds == expected)
            wakeup.signal()
        }
        task.cancel()
        await task.value
    }

    @Test func theTimeStartsARoundWithoutAChange() async {
        await journal.loop(wakeup: Wakeup()).run {
            journal.add("round")
            return rounds < 3 ? .after(.milliseconds(1), gap: .zero) : .stop
        }
        #expect(rounds == 3)
    }

    @Test(arguments: [false, true]) func aRoundThatWakesItselfDoesNotSpin(fails: Bool) async throws {
        let wakeup = Wakeup()
        let task = Task {
            await journal.loop(wakeup: wakeup, retry: .seconds(3_600)).run {
                journal.add("round")
                wakeup.signal()
                if fails { throw Broken() }
                return .after(nil, gap: .seconds(3_600))
            }
        }
        // A failure that holds the work up for an hour gets its warning at once.
        try await poll(every: .milliseconds(20), pausingFirst: true) {
            journal.all.contains(fails ? warning : "fine")
        }
        task.cancel()
        await task.value
        #expect(rounds == 1)
        #expect(!journal.all.contains("failing"))
    }

    @Test func aCancellationIsNoFailure() async {
        await Task {
            await journal.loop(retry: .seconds(3_600)).run {
                withUnsafeCurrentTask { $0?.cancel() }
                throw CancellationError()
            }
        }.value
        #expect(journal.all == ["starting", "fine"])
    }

    private var rounds: Int { journal.all.count { $0 == "round" } }
}

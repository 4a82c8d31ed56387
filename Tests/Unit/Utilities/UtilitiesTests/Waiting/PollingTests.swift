import Testing
import Waiting

@Suite(.timeLimit(.minutes(2))) struct PollingTests {
    private let hour = Duration.seconds(3_600)

    @Test func itAsksBeforeAnyPauseEvenWithoutTime() async throws {
        #expect(try await poll(every: hour, atMost: .zero) { true })
        #expect(try await poll(every: hour, atMost: .zero) { false } == false)
    }

    @Test func itEndsAtTheFirstAnswerOrTheLimit() async throws {
        var answers: [Int?] = [nil, nil, 7, 8]
        let found: Int = try await pollForValue(every: .milliseconds(1)) { answers.removeFirst() }
        #expect(found == 7)
        #expect(try await poll(every: .milliseconds(1), atMost: .milliseconds(5)) { false } == false)
    }

    @Test func aCancellationEndsEachKindOfWait() async {
        let task = Task {
            await waitForCancellation()
            for await _ in Ticks(every: hour) { Issue.record("a tick after the cancellation") }
            try await poll(every: hour, pausingFirst: true) { true }
        }
        task.cancel()
        await #expect(throws: CancellationError.self) { try await task.value }
    }
}

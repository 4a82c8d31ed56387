import Retry
import Testing
import Waiting

@Suite struct RetryingTests {
    private struct Failure: Error, Equatable { let attempt: Int }

    private let pauses = BackOff(first: .milliseconds(1), longest: .milliseconds(2))

    @Test func aCallIsRepeatedUntilItSucceeds() async throws {
        var attempts = 0
        let result = try await pauses.retry {
            attempts += 1
            if attempts < 4 { throw Failure(attempt: attempts) }
            return attempts
        }
        #expect(result == 4)
    }

    @Test func aFailureThatIsNotTransientOrComesTooLateIsThrown() async {
        var attempts = 0
        func fail() throws {
            attempts += 1
            throw Failure(attempt: attempts)
        }
        await #expect(throws: Failure(attempt: 3)) { try await pauses.retry(fail) { _, failures in failures < 3 } }
        await #expect(throws: Failure(attempt: 4)) { try await pauses.retry(until: .now, fail) }
    }

    @Test func workPastItsLimitIsCancelled() async throws {
        #expect(try await within(.seconds(3_600)) { 7 } == 7)
        let late = try await within(.milliseconds(1)) {
            try await Task.sleep(for: .seconds(3_600))
            return 7
        }
        #expect(late == nil)
    }
}

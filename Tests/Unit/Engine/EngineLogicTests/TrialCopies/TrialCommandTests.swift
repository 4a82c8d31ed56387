import Operations
import Testing

@testable import Engine

@Suite struct TrialCommandTests {
    /// Returns the number of the attempt that has succeeded, if only the first one fails.
    private func countAttempts(after failure: OperationError) async throws -> Int {
        var attempts = 0
        try await TrialCommand.retryRefusals { () async throws -> Void in
            attempts += 1
            if attempts == 1 { throw failure }
        }
        return attempts
    }

    @Test func aRefusedCommandIsTriedAgain() async throws {
        let attempts = try await countAttempts(after: OperationError(.refused, "the instance does not run"))
        #expect(attempts == 2)
    }

    @Test func anUnreachableStoreIsLeftToTheDriver() async {
        let attempts: Int? = try? await countAttempts(after: OperationError(.unreachable, "no answer"))
        #expect(attempts == nil)
    }
}

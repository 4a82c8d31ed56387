import LocalNode
import Synchronization
import Testing

@Suite struct StateChangesTests {
    private final class Counter: Sendable {
        let changes = StateChanges()
        let value = Mutex(0)
    }

    @Test func everyWaiterSeesItsConditionComeTrue() async throws {
        let counter = Counter()
        try await withThrowingTaskGroup(of: Void.self) { group in
            for turn in 0..<100 {
                group.addTask {
                    try await counter.changes.wait { counter.value.withLock { $0 == turn } }
                    counter.value.withLock { $0 += 1 }
                    counter.changes.signal()
                }
            }
            try await group.waitForAll()
        }
        #expect(counter.value.withLock { $0 } == 100)
    }

    @Test func aWaitEndsAtItsLimit() async throws {
        let holds = try await StateChanges().wait(atMost: .milliseconds(1)) { false }
        #expect(!holds)
    }

    @Test func aCancelledWaitThrows() async {
        let waiting = Task { try await StateChanges().wait { false } }
        waiting.cancel()
        await #expect(throws: CancellationError.self) { try await waiting.value }
    }
}

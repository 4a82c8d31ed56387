import SeededRandom
import Testing

@testable import Waiting

@Suite(.timeLimit(.minutes(2))) actor KeyedLockTests {
    private let lock = KeyedLock<String>()
    private var order: [Int] = []
    private var holders = 0

    /// Starts a task that asks for the keys, and returns when it waits.
    private func queue(_ number: Int, for keys: [String]) async throws -> Task<Void, any Error> {
        let before = lock.waitingCount
        let task = Task { try await lock.withLock(keys) { order.append(number) } }
        try await poll(every: .milliseconds(1)) { lock.waitingCount > before }
        return task
    }

    @Test func nobodyOvertakesAWaiterButOtherKeysAreFree() async throws {
        let tasks = try await lock.withLock(["a"]) {
            let tasks = try await [queue(1, for: ["a", "b"]), queue(2, for: ["b"]), queue(3, for: ["b", "a"])]
            try await Task { try await lock.withLock(["c"]) { order.append(0) } }.value
            return tasks
        }
        for task in tasks { try await task.value }
        #expect(order == [0, 1, 2, 3])
    }

    @Test func aCancelledWaiterLeavesAndLetsTheNextPass() async throws {
        try await lock.withLock(["a"]) {
            let first = try await queue(1, for: ["a", "b"])
            let second = try await queue(2, for: ["b"])
            first.cancel()
            await #expect(throws: CancellationError.self) { try await first.value }
            try await second.value
        }
        #expect(order == [2])
    }

    @Test func aKeyHasOneHolderAmidCancellationsAndErrors() async throws {
        let tasks = (0..<200).map { _ in Task { try await holdBriefly() } }
        var random = SplitMix64(seed: 1)
        for task in tasks.shuffled(using: &random).prefix(100) {
            task.cancel()
            await Task.yield()
        }
        for task in tasks { _ = await task.result }
        try await holdBriefly()
        #expect(order.count > 100 && Set(order) == [1])
    }

    private func holdBriefly() async throws {
        try await lock.withLock(["a"]) {
            holders += 1
            defer { holders -= 1 }
            try await Task.sleep(for: .microseconds(10))
            order.append(holders)
        }
    }
}

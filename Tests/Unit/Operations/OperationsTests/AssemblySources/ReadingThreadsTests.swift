import Foundation
import Synchronization
import Testing

@testable import AssemblySources

@Suite struct ReadingThreadsTests {
    private final class Count: Sendable { let running = Atomic(0) }

    @Test func theReadingsOfOneHolderNeverOverlap() async throws {
        let count = Count()
        let reading: @Sendable () -> Int = {
            let together = count.running.add(1, ordering: .relaxed).newValue
            Thread.sleep(forTimeInterval: 0.02)
            count.running.subtract(1, ordering: .relaxed)
            return together
        }
        try await withThrowingTaskGroup(of: Int.self) { group in
            for _ in 0..<8 {
                group.addTask { try await ReadingThreads.acting(for: "acme") { try await ReadingThreads.run(reading) } }
            }
            for try await together in group { #expect(together == 1) }
        }
    }
}

import LaunchModel
import RunModel
import Testing

@testable import AgentCore

@Suite struct HealthTests {
    /// Probes for an hour with the default check, and returns the changes with their seconds.
    private func changes(from health: Health, _ failure: (Double) -> String?) -> [(second: Double, health: Health)] {
        let start = BootTime(nanoseconds: 0)
        var judge = HealthJudge(HealthCheck(.tcp), health, upSince: start, start)
        var (now, changes) = (start, [(second: Double, health: Health)]())
        while case let second = (now - start) / .seconds(1), second < 3_600 {
            if let health = judge.count(failure: failure(second), now) { changes.append((second, health)) }
            now = now + judge.pause(now)
        }
        return changes
    }

    @Test func aRunIsReadySoonAndUnhealthyOnlyBeyondGraceAndThreshold() {
        #expect(changes(from: .pending(nil)) { $0 < 0.3 ? "no" : nil }.map { $0.second < 0.4 } == [true])
        let never = changes(from: .pending(nil)) { _ in "no" }
        #expect(never.map(\.health) == [.pending("no"), .unhealthy("no")])
        #expect(never.map { Int($0.second) } == [2, 40])
        #expect(changes(from: .healthy) { $0 < 10 ? "no" : nil }.isEmpty)
        #expect(changes(from: .healthy) { $0 < 15 ? "no" : nil }.map(\.second) == [10, 15])
    }

    @Test func flappingAndVaryingAnswersCauseFewChanges() {
        let flapping = changes(from: .healthy) { $0 < 3_000 && Int($0) % 30 < 15 ? "no" : nil }
        #expect(flapping.count < 15 && flapping.last?.health == .healthy)
        #expect(changes(from: .healthy) { "failed at \($0)" }.count < 20)
    }
}

import LaunchModel
import RunModel
import Testing

@testable import AgentCore

private typealias H = PlanHarness

/// Two machines with one name and the same files.
@Suite struct CloneTests {
    let web = PlanHarness.instance

    /// A machine that has booted with the files of an instance that ran.
    private func booted() throws -> H {
        var first = H()
        let record = try #require(first.register([web: H.wish()]).saved)
        return H(adopting: [FoundInstance(instance: web, record: record, runs: [])])
    }

    @Test func aContestedNodeStartsNothingUntilItHasReadItsAssignments() throws {
        var (sole, contested) = (try booted(), try booted())
        #expect(sole.pass(NodePlan.patience).starts == [H.run(2)])
        _ = contested.send(.standing(.contested))
        #expect(contested.pass(.seconds(3_600)).starts.isEmpty)
        #expect(contested.send(.registered).starts.isEmpty)
        #expect(contested.send(.assignments([web: H.wish()])).starts == [H.run(2)])
    }

    @Test func aRunStopsOnlyWhenTheOtherAgentIsCertainlyAlive() {
        var harness = H()
        _ = harness.register([web: H.wish()])
        _ = harness.started(H.run(1))
        #expect(harness.send(.unregistered, .standing(.contested)).deeds.isEmpty)
        #expect(harness.send(.standing(.duplicate)).deeds == [.requestStop(H.run(1))])
        _ = harness.send(.ended(H.run(1), harness.end(.exited(code: 0), .stopRequested)))
        #expect(harness.pass(.seconds(3_600)).starts.isEmpty)
        #expect(harness.register([web: H.wish()]).starts == [H.run(2)])
    }

    @Test func onlyADuplicateAwayFromItsAddressWaitsForAPerson() {
        func waits(_ standing: Standing, noted: String?, node: String = "n", hasData: Bool = true) -> Bool {
            NodeClaim(standing: standing, node: "n", address: noted).needsAdoption(
                as: node, at: "here", hasData: hasData)
        }
        #expect(waits(.duplicate, noted: "there") && waits(.duplicate, noted: "there", hasData: false))
        #expect(waits(.duplicate, noted: nil) && !waits(.duplicate, noted: nil, hasData: false))
        #expect(!waits(.duplicate, noted: "here") && !waits(.contested, noted: "there"))
        #expect(!waits(.duplicate, noted: "there", node: "renamed"))
    }

    @Test func neitherElectionsNorALateRenewalProveThatALeasesHolderLives() {
        func isAlive(_ answers: (seconds: Int, term: UInt64)...) -> Bool {
            var count = RenewalCount()
            for answer in answers { count.observe(remaining: .seconds(answer.seconds), term: answer.term) }
            return count.isHolderAlive
        }
        #expect(isAlive((7, 1), (9, 1), (6, 1), (9, 1)))
        #expect(!isAlive((7, 1), (9, 1), (9, 1), (6, 1), (0, 1)))
        #expect(!isAlive((7, 1), (10, 2), (6, 2), (10, 3)))
        #expect(!isAlive((7, 1), (10, 1), (9, 2), (10, 2)))
    }
}

import Foundation
import Testing

@testable import StoreSimulation

/// That faults can be chosen, left out and looked for.
@Suite struct FaultScheduleTests {
    private func planned(_ options: SimulationOptions) -> [String] {
        FaultSchedule.planned(options).map { "\($0.fault) \($0.description)" }
    }

    @Test func whatIsLeftOutMovesNothingElse() throws {
        let all = SimulationOptions(seed: 4, faults: FaultKind.allCases)
        let faults = FaultSchedule.planned(all).map(\.fault)
        #expect(faults.count > 20)
        var some = all
        let kept = faults.enumerated().filter { $0.offset % 3 == 0 }.map(\.element)
        some.onlyFaults = Set(kept)
        #expect(FaultSchedule.planned(some).map(\.fault) == kept)
        #expect(Set(planned(some)).isSubset(of: planned(all)))
    }

    @Test func aShorterRunHasTheSameFaultsUpToItsEnd() {
        let kinds = FaultKind.allCases.filter { $0 != .damagedMajority }
        let long = planned(SimulationOptions(seed: 4, virtualSeconds: 60, faults: kinds))
        let short = planned(SimulationOptions(seed: 4, virtualSeconds: 20, faults: kinds))
        #expect(short.count < long.count && long.starts(with: short))
    }

    @Test func withoutFaultsNothingGoesWrong() {
        let report = simulate(SimulationOptions(seed: 3, virtualSeconds: 10, faults: []))
        #expect(report.failure == nil)
        for kind in [Census.Kind.crashes, .messagesDuplicated, .fullDisks, .membersRemoved, .clockJumps] {
            #expect(report.census[kind] == 0, "\(kind.title)")
        }
        #expect(report.census[.puts] > 0)
    }

    @Test(arguments: [[], [7], [3, 19], [0, 1, 2, 29]])
    func shrinkingFindsWhatIsNeeded(needed: [Int]) {
        var tries = 0
        let found = shrink(Array(0..<30)) { rest in
            tries += 1
            return needed.allSatisfy(rest.contains)
        }
        #expect(found == needed)
        #expect(tries < 200)
    }

    @Test func everyFaultIsReadAsItIsWritten() {
        for fault in FaultSchedule.planned(SimulationOptions(seed: 1, faults: FaultKind.allCases)).map(\.fault) {
            #expect(FaultReference(fault.description) == fault)
        }
        #expect(FaultReference("crash") == nil, "a kind that strikes now and then has numbers")
        #expect(FaultReference("-1") == nil)
    }

    @Test func anUnknownFaultIsAnsweredWithTheKnownOnes() throws {
        let (status, output) = try runSimulator(["--faults", "loss,gremlins"])
        #expect(status != 0)
        #expect(output.contains("gremlins") && output.contains("one-way-partition"))
    }
}

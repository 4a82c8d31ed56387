import Foundation
import TestFiles
import Testing

@testable import StoreSimulation

/// A run of a minute takes a second or so without optimisation: few seeds, and short ones.
@Suite struct SimulationTests {
    @Test func aHandfulOfSeedsPasses() {
        for seed in UInt64(1)...8 {
            let report = simulate(SimulationOptions(seed: seed, virtualSeconds: 20))
            #expect(report.failure == nil, "seed \(seed)")
        }
    }

    @Test(arguments: [1, 2, 5]) func clustersOfOtherSizesPass(members: Int) {
        for seed in UInt64(1)...2 {
            let report = simulate(SimulationOptions(seed: seed, virtualSeconds: 10, members: members))
            #expect(report.failure == nil, "seed \(seed)")
        }
    }

    @Test func seedsWithLoginsPassAndRefuseSomething() {
        var census = Census()
        for seed in UInt64(1)...2 {
            let report = simulate(SimulationOptions(seed: seed, virtualSeconds: 20, logins: true))
            #expect(report.failure == nil, "seed \(seed)")
            census.add(report.census)
        }
        #expect(census[.proposalsForbidden] > 0 && census[.readsForbidden] > 0 && census[.watchesForbidden] > 0)
    }

    /// Each seed once failed for the reason given. The optimised program runs them, because they need a whole minute.
    @Test(arguments: [
        ("1004143", "a member applies a change of the members after a newer snapshot has arrived"),
        ("1001132", "the successor of a damaged member is damaged before its promotion"),
        ("1005522", "a leader with little room has to revoke 127 leases"),
    ])
    func rareSchedulesPass(seed: String, schedule: String) throws {
        let (status, output) = try runSimulator(["--seed", seed, "--members", "3", "--faults", "all"])
        #expect(status == 0, "\(schedule): \(output.prefix { $0 != "\n" })")
    }

    @Test func aSeedGivesTheSameTraceEveryTime() {
        for seed in UInt64(20)...22 {
            let options = SimulationOptions(seed: seed, virtualSeconds: 15)
            #expect(simulate(options).traceDigest == simulate(options).traceDigest, "seed \(seed)")
        }
        let other = simulate(SimulationOptions(seed: 23, virtualSeconds: 15)).traceDigest
        #expect(other != simulate(SimulationOptions(seed: 22, virtualSeconds: 15)).traceDigest)
    }

    /// Swift seeds its hashing per process, so two processes walk sets and dictionaries in different orders. The tool is built with
    /// optimisation, this test without.
    @Test func theTraceDoesNotDependOnTheProcessNorOnHowItWasBuilt() throws {
        let arguments = ["--seed", "30", "--seeds", "3", "--virtual-seconds", "15", "--faults", "all", "--digests"]
        let digests = try [nil, nil, "1"].map { hashing in
            let (_, text) = try runSimulator(arguments, environment: ["SWIFT_DETERMINISTIC_HASHING": hashing])
            return text.split(separator: "\n").filter { $0.hasPrefix("seed ") }.map(String.init)
        }
        #expect(digests[0] == digests[1] && digests[1] == digests[2])
        let here = (30...32 as ClosedRange<UInt64>).map { seed in
            let report = simulate(SimulationOptions(seed: seed, virtualSeconds: 15, faults: FaultKind.allCases))
            return "seed \(seed): \(String(report.traceDigest, radix: 16))"
        }
        #expect(digests[0] == here, "unless the program simulate is older than the tests")
    }
}

/// Runs the program `simulate`.
func runSimulator(
    _ arguments: [String], environment: [String: String?] = [:]
) throws -> (status: Int32, output: String) {
    let process = Process()
    process.executableURL = URL(fileURLWithPath: try TestFiles.program("simulate"))
    process.arguments = arguments
    process.environment = ProcessInfo.processInfo.environment.merging(environment.compactMapValues { $0 }) { $1 }
    let output = Pipe()
    process.standardOutput = output
    process.standardError = output
    try process.run()
    let text = String(decoding: output.fileHandleForReading.readDataToEndOfFile(), as: UTF8.self)
    process.waitUntilExit()
    return (process.terminationStatus, text)
}

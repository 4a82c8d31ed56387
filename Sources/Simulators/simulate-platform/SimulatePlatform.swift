// # The platform's simulator: members, engines and agents in one process, from one seed
//
//   Scenario ──▶ People ──▶ Operations ──┐                      ┌──▶ StoreCluster: the store's own simulation
//      │         Engine ─────────────────┼──▶ Network ──────────┤
//      │         Agent ──────────────────┘                      └──▶ the agents' ports
//      └──▶ faults    └──▶ ScriptedServices ──▶ ScriptedRun
//
//   committed keys, runs, volumes ──▶ Checks
//
// The programs are the shipped ones. They meet the simulation in three places: `CVirtualOS` for time and threads,
// `RPCClient.simulatedNetwork` for all calls, and `NodeServices` for an agent's machine. docs/contributing/platform-simulator.md
// says how to use it.

import ArgumentParser
import Foundation
import StoreSimulation

@main
struct SimulatePlatform: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "simulate-platform",
        abstract: "Runs the store, two engines and five agents in virtual time, under people's commands and faults.",
        discussion: """
            A run depends only on its scenario, which is a file or is drawn from a seed. A file has lines of the form \
            SECONDS VERB, and may have "seed N" and "breaks PROMISE".

            Verbs:
            \(Verb.allCases.map { "  \($0.usage): \($0.form.meaning)" }.joined(separator: "\n"))

            Their words:
            \(Verb.Parameter.allCases.map { "  \($0.rawValue.uppercased()): \($0.choices.joined(separator: ", "))" }.joined(separator: "\n"))

            Promises:
            \(Promise.allCases.map { "  \($0.rawValue): \($0.meaning)" }.joined(separator: "\n"))
            """)

    @Argument(help: "Scenario files. Without any, scenarios are drawn from the seeds.") var files: [String] = []
    @Option(help: "The first seed; by default 1, or that of the file.") var seed: UInt64?
    @Option(help: "How many seeds to run.") var seeds = 1
    @Flag(help: "Print what happens, with the programs' logs.") var timeline = false
    @Flag(help: "For a run that fails, print the fewest steps with which it still does.") var shrink = false
    @Flag(help: "Print the scenario, and do not run it.") var printScenario = false
    @Flag(help: "Print one JSON object for each run, with the digest of its history.") var json = false
    @Option(help: .private) var inThisProcess: String?

    func validate() throws {
        guard seeds > 0 else { throw ValidationError("--seeds is at least 1") }
    }

    func run() throws {
        if let inThisProcess { try ChildRun.run(in: inThisProcess, showsTimeline: timeline) }
        let start = ContinuousClock.now
        var summary = Summary()
        for file in files.isEmpty ? [nil] : files.map(Optional.init) {
            let given = try file.map(Self.read)
            for offset in 0..<UInt64(seeds) {
                let number = (seed ?? given?.seed ?? 1) &+ offset
                var scenario = given ?? Scenario(drawnFrom: number)
                scenario.seed = number
                if printScenario {
                    say(scenario.description, terminator: "")
                } else {
                    let result = try ChildRun.result(of: scenario, showsTimeline: timeline)
                    // A known fault need not show with every seed.
                    if scenario.expectedBreach != nil, result.breach == nil, offset + 1 < seeds { continue }
                    try report(result, of: scenario, in: file, &summary)
                    if scenario.expectedBreach != nil { break }
                }
            }
        }
        if !json, !printScenario { say(summary.text(after: start.duration(to: .now))) }
        if summary.failures > 0 { throw ExitCode.failure }
    }

    private static func read(_ file: String) throws -> Scenario {
        do { return try Scenario(text: String(contentsOfFile: file, encoding: .utf8)) } catch {
            throw ValidationError("\(file): \(error is ScenarioError ? "\(error)" : error.localizedDescription)")
        }
    }

    private func report(_ result: RunResult, of scenario: Scenario, in file: String?, _ summary: inout Summary) throws {
        var failure: String?
        if result.breach?.promise != scenario.expectedBreach {
            failure = result.breach?.description ?? "no broken promise; try more --seeds, or remove the line \"breaks\""
        }
        summary.add(result, hasFailed: failure != nil)
        if json {
            let line = JSONLine(seed: scenario.seed, failure: failure, digest: result.digest)
            return say(String(decoding: try JSONEncoder().encode(line), as: UTF8.self))
        }
        guard let failure else { return }
        let command = [CommandLine.arguments[0], file, "--seed \(scenario.seed) --timeline"].compactMap(\.self)
        say("seed \(scenario.seed) failed with \(failure)\n  replay: \(command.joined(separator: " "))")
        if shrink, let promise = result.breach?.promise { try printFewestSteps(of: scenario, breaking: promise) }
    }

    private func printFewestSteps(of scenario: Scenario, breaking promise: Promise) throws {
        var smaller = scenario
        smaller.steps = try StoreSimulation.shrink(scenario.steps) { steps in
            let trial = Scenario(seed: scenario.seed, steps: steps)
            return try ChildRun.result(of: trial, showsTimeline: false).breach?.promise == promise
        }
        say("# \(smaller.steps.count) of its \(scenario.steps.count) steps are enough:\n\(smaller)", terminator: "")
    }

    private struct JSONLine: Encodable {
        let seed: UInt64
        let failure: String?
        let digest: String
    }
}

/// Prints without a buffer, so that the lines of a child stay in order with its parent's, also after a trap.
func say(_ text: String, terminator: String = "\n") { FileHandle.standardOutput.write(Data((text + terminator).utf8)) }

/// The sums over all runs of one command.
private struct Summary {
    private var runs = 0
    private(set) var failures = 0
    private var virtualSeconds = 0
    private var census: [Situation: (times: Int, runs: Int)] = [:]

    mutating func add(_ result: RunResult, hasFailed: Bool) {
        runs += 1
        if hasFailed { failures += 1 }
        virtualSeconds += result.virtualSeconds
        for (situation, times) in result.census {
            let before = census[situation] ?? (0, 0)
            census[situation] = (before.times + times, before.runs + 1)
        }
    }

    func text(after elapsed: Duration) -> String {
        let rows = Situation.allCases.map { situation in
            let (times, runs) = census[situation] ?? (0, 0)
            return String(format: "%8d in %5d runs  ", times, runs) + situation.rawValue
        }
        let speed = Int(Duration.seconds(virtualSeconds) / elapsed)
        let time = "\(virtualSeconds) virtual seconds at \(speed) times real time"
        return (rows + [time, "\(runs - failures) passed, \(failures) failed"]).joined(separator: "\n")
    }
}

import Foundation
import Waiting

/// `gulpctl check perf`.
enum PerformanceCheck {
    static let command = Command(
        name: "check perf", summary: "Find out whether the cluster takes a steady load of writes in time",
        arguments: "",
        details: """
            Writes keys of 256 bytes with values of 1 KiB for a minute: 150 a second for --load=s, 1000 for m, 8000 for l and
            15000 for xl. Passes if at least 9 of 10 succeed in their time, none takes more than 500 ms, and their standard
            deviation is below 100 ms. The keys are deleted afterwards.
            """,
        flags: LoadCheck.flags(prefix: "/etcdctl-check-perf/") + [
            CommandFlag(name: "duration", defaultValue: .duration(.seconds(60)), help: "how long to write")
        ],
        run: run)

    private static func run(_ invocation: Invocation) async throws {
        let (writesPerSecond, clients) =
            switch try LoadCheck.Size(named: invocation.flags.string("load")) {
            case .small: (150, 50)
            case .medium: (1000, 200)
            case .large: (8000, 500)
            case .extraLarge: (15000, 1000)
            }
        let check = try await LoadCheck(invocation, clients: clients)
        try await check.demandEmptyPrefix(deletion: "'etcdctl del --prefix \(check.prefix)'")
        let load = WriteLoad(prefix: check.prefix, keyBytes: 256, valueBytes: 1024)
        let duration = invocation.flags.duration("duration")
        // The bar shows the seconds.
        let seconds = ProgressMeter(of: Int(duration / .seconds(1)), invocation.console)
        let outcome = await seconds.shown {
            let counting = Task {
                for await _ in Ticks(every: .seconds(1)) { seconds.add() }
            }
            defer { counting.cancel() }
            return await load.run(check.clients, WriteLoad.Pace(perSecond: writesPerSecond, for: duration))
        }
        try await check.tidyUp()
        await check.close()
        let (report, hasPassed) = verdict(outcome, writesPerSecond: writesPerSecond)
        invocation.console.write(report)
        if !hasPassed { throw SilentFailure() }
    }

    static func verdict(_ outcome: WriteLoad.Outcome, writesPerSecond: Int) -> (report: String, hasPassed: Bool) {
        var report = outcome.failureLines
        var hasPassed = outcome.failures.isEmpty
        func judge(_ isGood: Bool, _ good: String, _ bad: String) {
            report += (isGood ? good : bad) + "\n"
            hasPassed = hasPassed && isGood
        }
        func seconds(_ value: Double) -> String { String(format: "%fs", value) }
        let rate = Int(outcome.perSecond) + 1
        judge(
            outcome.perSecond / Double(writesPerSecond) > 0.9, "PASS: Throughput is \(rate) writes/s",
            "FAIL: Throughput too low: \(rate) writes/s")
        judge(
            outcome.slowest <= 0.5, "PASS: Slowest request took \(seconds(outcome.slowest))",
            "Slowest request took too long: \(seconds(outcome.slowest))")
        judge(
            outcome.standardDeviation <= 0.1, "PASS: Stddev is \(seconds(outcome.standardDeviation))",
            "Stddev too high: \(seconds(outcome.standardDeviation))")
        return (report + (hasPassed ? "PASS\n" : "FAIL\n"), hasPassed)
    }
}

import ArgumentParser
import Foundation
import StoreBenchmark

@main
struct BenchCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "bench", abstract: "Measures gulpd and etcd in turn, with the same load on the same machine.",
        discussion: """
            Both run with their default settings on loopback and on fresh directories. A figure only counts if every answer was \
            right: see docs/contributing/performance.md.
            """,
        subcommands: [Rows.self, Growth.self, List.self], defaultSubcommand: Rows.self)
}

struct Common: ParsableArguments {
    @Option(help: "The gulpd to measure; by default the one beside this program.")
    var gulpd: String?

    @Option(help: "The etcd to compare with; by default the newest that cluster/install-deps.sh bench has installed.")
    var etcd: String?

    @Option(help: "Measured time of each figure, in seconds.")
    var seconds = 5.0

    @Option(help: "Time before that, in seconds.")
    var warmUp = 2.0

    @Option(help: "Where to write the figures as JSON.")
    var json: String?

    @Option(help: "Where to draw them, as PNG (by bench/plot.py; cluster/install-deps.sh plots makes what it needs).")
    var png: String?

    func programs() throws -> Programs {
        let own = URL(filePath: CommandLine.arguments[0]).deletingLastPathComponent()
        let gulpd = gulpd ?? own.appending(path: "gulpd").path
        let newest = ".build-etcd/usr/bin/etcd"
        let etcd = etcd ?? (FileManager.default.isExecutableFile(atPath: newest) ? newest : ".venv/etcd/usr/bin/etcd")
        for (program, flag) in [(gulpd, "--gulpd"), (etcd, "--etcd")]
        where !FileManager.default.isExecutableFile(atPath: program) {
            throw ValidationError(
                "there is no program at \(program): name it by \(flag), or run make optimised deps-bench")
        }
        guard !gulpd.contains("/debug/") else {
            throw ValidationError("\(gulpd) is a debug build: only release builds are measured")
        }
        return Programs(etcd: etcd, gulpd: gulpd)
    }

    func settings() throws -> BenchSettings {
        guard seconds > 0, warmUp >= 0 else { throw ValidationError("--seconds must be above 0, --warm-up not below") }
        var settings = BenchSettings()
        settings.seconds = seconds
        settings.warmUp = warmUp
        return settings
    }

    /// Writes the figures as JSON, and has them drawn.
    func write(_ figures: some Encodable) throws {
        guard json != nil || png != nil else { return }
        let file = json ?? NSTemporaryDirectory() + "gulp-bench-\(getpid()).json"
        let encoder = JSONEncoder()
        encoder.outputFormatting = [.prettyPrinted, .sortedKeys]
        try encoder.encode(figures).write(to: URL(filePath: file))
        defer { if json == nil { try? FileManager.default.removeItem(atPath: file) } }
        guard let png else { return }
        let plot = Process()
        plot.executableURL = URL(filePath: ".venv/plots/bin/python")
        plot.arguments = ["bench/plot.py", file, png]
        try plot.run()
        plot.waitUntilExit()
        guard plot.terminationStatus == 0 else { throw ExitCode(plot.terminationStatus) }
    }
}

/// Thousands of connections are as many open files, here and in the servers, and those end when this does.
private func prepareProcess() {
    RunningServers.endWithThisProcess()
    // A server may close a connection while a handshake is written to it.
    signal(SIGPIPE, SIG_IGN)
    var limit = rlimit()
    getrlimit(__rlimit_resource_t(RLIMIT_NOFILE.rawValue), &limit)
    limit.rlim_cur = limit.rlim_max
    setrlimit(__rlimit_resource_t(RLIMIT_NOFILE.rawValue), &limit)
}

private func say(_ line: String) { FileHandle.standardError.write(Data((line + "\n").utf8)) }

struct Rows: ParsableCommand {
    static let configuration = CommandConfiguration(
        abstract: "The table: each row with both programs, and their ratio.")

    @Argument(help: "Which rows (see list); all by default.")
    var names: [String] = []

    @Flag(help: "Only the rows that matter most.")
    var short = false

    @Option(help: "How often each row is measured.")
    var rounds = 3

    @Option(help: "How often to repeat a measurement during which this virtual machine's host took its CPUs.")
    var retries = 0

    @Option(help: "How many keys the large data set has.")
    var keys = 1_000_000

    @Option(help: "Measure this program alone.")
    var only: Contestant?

    @Flag(help: "Also tell who used the CPUs while gulpd was measured. Needs perf and root.")
    var profile = false

    @OptionGroup var common: Common

    func validate() throws {
        let known = Set(Runner.rows.map(\.row.name))
        if let unknown = names.first(where: { !known.contains($0) }) {
            throw ValidationError("there is no row \(unknown); list shows them")
        }
        if rounds < 1 { throw ValidationError("--rounds must be at least 1") }
        if retries < 0 { throw ValidationError("--retries must be 0 or more") }
        if !(1_000..<100_000_000).contains(keys) { throw ValidationError("--keys must be from 1000 to 99999999") }
    }

    func run() throws {
        prepareProcess()
        var settings = try common.settings()
        settings.rounds = rounds
        settings.retries = retries
        settings.keys = keys
        settings.isProfiled = profile
        var runner = Runner(try common.programs(), settings, only.map { [$0] } ?? Contestant.allCases, say: say)
        let chosen = names.isEmpty ? Runner.rows.filter { !short || $0.isShort }.map(\.row.name) : names
        let report = runner.run(Set(chosen))
        print(report.table)
        print(
            "\nmedian (lowest-highest) of \(rounds) rounds of \(seconds(settings.seconds)); \(report.conditions), "
                + "with the load beside the servers; \(keys) keys in the large data set")
        try common.write(report)
        for reason in report.disturbed { print("disturbed: \(reason)") }
        for reason in report.skipped { print("skipped: \(reason)") }
        for reason in report.void { print("void: \(reason)") }
        if !report.void.isEmpty { throw ExitCode.failure }
    }

    private func seconds(_ value: Double) -> String { value == value.rounded() ? "\(Int(value)) s" : "\(value) s" }
}

extension Contestant: ExpressibleByArgument {}
extension Curve: ExpressibleByArgument {}

struct Growth: ParsableCommand {
    static let configuration = CommandConfiguration(abstract: "How the figures change as the load grows.")

    @Argument(help: "What grows: \(Curve.allCases.map(\.rawValue).joined(separator: ", ")).")
    var curve: Curve

    @Option(parsing: .upToNextOption, help: "Where to measure; by default at each curve's own steps.")
    var at: [Int] = []

    @OptionGroup var common: Common

    func run() throws {
        prepareProcess()
        let result = curve.run(try common.programs(), try common.settings(), steps: at.isEmpty ? nil : at, say: say)
        try common.write(result)
        if !result.void.isEmpty { throw ExitCode.failure }
    }
}

struct List: ParsableCommand {
    static let configuration = CommandConfiguration(abstract: "The rows by name; those of the short table have a mark.")

    func run() {
        for (row, isShort) in Runner.rows {
            print("\(isShort ? "*" : " ") \(row.name.padding(toLength: 16, withPad: " ", startingAt: 0)) \(row.title)")
        }
    }
}

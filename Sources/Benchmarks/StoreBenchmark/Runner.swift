import Foundation

/// The results of one row: a figure of each program for every round.
public struct RowResult: Codable, Sendable {
    public var row: Row
    public var etcd: [Figures] = []
    public var gulpd: [Figures] = []

    /// gulpd's figure over etcd's, round by round.
    public var ratios: [Double] { zip(gulpd, etcd).map { $1.value > 0 ? $0.value / $1.value : .infinity } }
}

/// A run's results and its settings.
public struct BenchReport: Codable, Sendable {
    public var date: String
    public var settings: BenchSettings
    public var conditions: Conditions
    public var rows: [RowResult] = []
    /// Measurements that do not count, and why.
    public var void: [String] = []
    /// Measurements that count, although the machine's host took much of their CPU time.
    public var disturbed: [String] = []
    /// Measurements that this machine cannot make, and why.
    public var skipped: [String] = []
}

/// A row needs a tool that is not installed, or that may not do its work. That is no fault of the servers.
struct MissingTool: Error, CustomStringConvertible {
    var description: String
}

func median(_ values: [Double]) -> Double {
    let sorted = values.sorted()
    let middle = sorted.count / 2
    return sorted.count.isMultiple(of: 2) ? (sorted[middle - 1] + sorted[middle]) / 2 : sorted[middle]
}

/// Measures both programs in turn.
public struct Runner {
    /// A thread that waits for the host holds up all that depend on it, so a few percent lower a rate by much more.
    private static let mostPercentStolen = 3.0

    private var bench: Bench
    private let contestants: [Contestant]
    private let say: (String) -> Void

    /// - Parameter say: is told of each figure as it comes.
    public init(
        _ programs: Programs, _ settings: BenchSettings, _ contestants: [Contestant] = Contestant.allCases,
        say: @escaping (String) -> Void
    ) {
        bench = Bench(programs: programs, settings: settings)
        self.contestants = contestants
        self.say = say
    }

    public static var rows: [(row: Row, isShort: Bool)] {
        Stage.all.flatMap { stage in stage.rows.map { ($0, stage.isShort) } }
    }

    /// - Parameter names: of the rows; those that are measured on the same servers come along.
    public mutating func run(_ names: Set<String>) -> BenchReport {
        var report = emptyReport
        let stages = Stage.all.filter { stage in stage.rows.contains { names.contains($0.name) } }
        for stage in stages { report.rows += stage.rows.map { RowResult(row: $0) } }
        for round in 1...bench.settings.rounds {
            var first = 0
            for stage in stages {
                // Alternate which program goes first from round to round, so that the order favours neither.
                for contestant in round % 2 == 1 ? contestants : contestants.reversed() {
                    measure(stage, contestant, round, first, &report)
                }
                first += stage.rows.count
            }
        }
        return report
    }

    private var emptyReport: BenchReport {
        BenchReport(
            date: Date().formatted(.iso8601), settings: bench.settings, conditions: Conditions(bench.programs))
    }

    private mutating func measure(
        _ stage: Stage, _ contestant: Contestant, _ round: Int, _ first: Int, _ report: inout BenchReport
    ) {
        let name = "\(stage.rows.map(\.name).joined(separator: ", ")), \(contestant), round \(round)"
        do {
            let (results, disturbance) = try attempt(stage, contestant, named: name, retries: bench.settings.retries)
            if let disturbance { report.disturbed.append(disturbance) }
            for (index, figures) in results.enumerated() {
                if contestant == .etcd {
                    report.rows[first + index].etcd.append(figures)
                } else {
                    report.rows[first + index].gulpd.append(figures)
                }
                let row = stage.rows[index]
                say("round \(round)  \(pad(row.name, 16)) \(pad(contestant.rawValue, 6)) \(figures.text(row.unit))")
            }
        } catch let missing as MissingTool {
            report.skipped.append("\(name): \(missing)")
        } catch {
            let reason = "\(name): \(error)"
            report.void.append(reason)
            say("VOID \(reason)")
        }
    }

    /// Returns the first undisturbed attempt, or else the last. The figures have no say in the choice.
    private mutating func attempt(_ stage: Stage, _ contestant: Contestant, named name: String, retries: Int) throws
        -> (results: [Figures], disturbance: String?)
    {
        let before = MachineTicks()
        let results = try stage.run(&bench, contestant)
        let stolen = MachineTicks().percentStolen(since: before)
        guard stolen > Self.mostPercentStolen else { return (results, nil) }
        let disturbance = "\(name): the host took \(short(stolen)) % of the CPU time"
        guard retries > 0 else { return (results, disturbance) }
        say("AGAIN \(disturbance)")
        return try attempt(stage, contestant, named: name, retries: retries - 1)
    }
}

func pad(_ text: String, _ width: Int) -> String {
    text + String(repeating: " ", count: max(0, width - text.count))
}

/// A number with as many digits as mean something.
func short(_ value: Double) -> String {
    if value >= 1_000 { return Int(value.rounded()).formatted(.number.locale(Locale(identifier: "en_US"))) }
    return String(format: value >= 100 ? "%.0f" : value >= 10 ? "%.1f" : "%.2f", value)
}

extension Figures {
    func text(_ unit: String) -> String {
        let more = details.sorted { $0.key < $1.key }.map { "\($0.key) \(short($0.value))" }.joined(separator: "  ")
        return "\(short(value)) \(unit)" + (more.isEmpty ? "" : "   \(more)")
    }
}

extension BenchReport {
    /// The table in Markdown: medians, with the lowest and the highest where there are several rounds.
    public var table: String {
        var lines = ["| work | \(conditions.etcd) | gulpd | gulpd : etcd |", "| --- | ---: | ---: | ---: |"]
        for result in rows where !result.etcd.isEmpty || !result.gulpd.isEmpty {
            let row = result.row
            lines.append(
                "| \(row.title) | \(spread(result.etcd.map(\.value), row.unit)) | "
                    + "\(spread(result.gulpd.map(\.value), row.unit)) | \(spread(result.ratios, "×")) |"
            )
        }
        return lines.joined(separator: "\n")
    }

    private func spread(_ values: [Double], _ unit: String) -> String {
        guard let least = values.min(), let most = values.max() else { return "" }
        let middle =
            unit == "/s" || unit == "×" ? "\(short(median(values)))\(unit)" : "\(short(median(values))) \(unit)"
        return values.count == 1 ? middle : "\(middle) (\(short(least))-\(short(most)))"
    }
}

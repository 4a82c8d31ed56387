import Foundation

/// How a figure changes as the load grows.
public enum Curve: String, CaseIterable, Codable, Sendable {
    case clients, keys, values, watchers, members

    public struct Point: Codable, Sendable {
        public var x: Double
        public var contestant: Contestant
        /// The measured operation, such as `put` or `range`.
        public var line: String
        /// Answers (for `watchers`: events) a second.
        public var rate: Double
        /// In milliseconds.
        public var p99: Double
        /// Resident memory in MiB.
        public var memory: Double
    }

    public struct Result: Codable, Sendable {
        public var curve: Curve
        public var conditions: Conditions
        public var points: [Point] = []
        public var void: [String] = []
    }

    /// Where it is measured.
    public var steps: [Int] {
        switch self {
        case .clients: [1, 4, 16, 64, 256, 1_024, 4_096]
        case .keys: [10_000, 100_000, 1_000_000, 10_000_000]
        case .values: [16, 256, 4_096, 65_536, 1 << 20]
        case .watchers: [100, 1_000, 10_000, 100_000]
        case .members: [1, 3, 5, 7]
        }
    }

    /// Past this etcd is left out: it would take longer than the rest together.
    private var lastForEtcd: Int { self == .keys ? 1_000_000 : .max }

    /// Measures every step, both programs in turn.
    public func run(
        _ programs: Programs, _ settings: BenchSettings, steps chosen: [Int]? = nil, say: (String) -> Void
    ) -> Result {
        var result = Result(curve: self, conditions: Conditions(programs))
        say("\(result.conditions)")
        let bench = Bench(programs: programs, settings: settings)
        for step in chosen ?? steps {
            for contestant in Contestant.allCases where contestant == .gulpd || step <= lastForEtcd {
                do {
                    let points = try measure(step, contestant, bench)
                    result.points += points
                    for point in points {
                        say(
                            "\(pad(rawValue, 9)) \(pad("\(step)", 9)) \(pad(contestant.rawValue, 6)) \(pad(point.line, 6)) "
                                + "\(short(point.rate))/s   p99 \(short(point.p99)) ms   \(short(point.memory)) MiB")
                    }
                } catch {
                    result.void.append("\(rawValue) \(step), \(contestant): \(error)")
                    say("VOID \(rawValue) \(step), \(contestant): \(error)")
                }
            }
        }
        return result
    }

    private func measure(_ step: Int, _ contestant: Contestant, _ bench: Bench) throws -> [Point] {
        let cluster = try bench.cluster(
            contestant, members: self == .members ? step : 1,
            quotaBytes: self == .keys && step > 1_000_000 ? 16 << 30 : nil)
        defer { cluster.stop() }
        let keys = BenchKeys(
            count: self == .keys ? step : self == .values && step > 100_000 ? 20 : 1_000,
            valueBytes: self == .values ? step : 256)
        try cluster.fill(keys)
        let port = [try cluster.leader().endpoint]
        func point(_ line: String, _ result: Measurement) -> Point {
            Point(
                x: Double(step), contestant: contestant, line: line, rate: result.rate, p99: result.milliseconds(99),
                memory: cluster.residentMebibytes.now)
        }
        if self == .watchers {
            let result = try WatchLoad(keys: keys, watchers: step, target: .prefix).run(endpoints: port, bench.load())
            try cluster.vouch(for: result)
            return [point("events", result)]
        }
        let load: Load =
            switch self {
            case .clients: bench.load(connections: step, perConnection: 1)
            case .values where step > 10_000: bench.load(perConnection: 1)
            default: bench.load()
            }
        let puts = try cluster.measure(Puts(keys), load, endpoints: port, changes: true).0
        let reads = try cluster.measure(Reads(keys), load, endpoints: port).0
        return [point("put", puts), point("range", reads)]
    }
}

import LaunchRecords

/// Turns HAProxy's counters into the figures of each instance.
package struct TrafficMeter: Sendable {
    private struct Counts {
        var requests = 0.0
        var errors = 0.0
    }

    /// The command whose answer has the counters of all servers.
    package static let command = "show stat -1 4 -1"

    /// By `BACKEND/SERVER`.
    private var last: [String: Counts] = [:]

    package init() {}

    /// Returns the traffic since the last call. A server's first answer only sets its baseline.
    package mutating func measure(_ answer: String, of layout: Layout, seconds: Double) -> [InstanceID: RouteTraffic] {
        let rows = answer.utf8.split(separator: UInt8(ascii: "\n"))
        let names = rows.first.map { Self.fields(of: $0, upTo: .max).map(Self.text) } ?? []
        let columns = ["stot", "econ", "eresp", "hrsp_5xx", "rtime"].compactMap(names.firstIndex(of:))
        guard columns.count == 5, let widest = columns.max() else { return [:] }
        var traffic: [InstanceID: RouteTraffic] = [:]
        let earlier = exchange(&last, with: [:])
        for row in rows.dropFirst() {
            let fields = Self.fields(of: row, upTo: widest + 1)
            guard fields.count > widest else { continue }
            let (backend, name) = (Self.text(fields[0]), Self.text(fields[1]))
            guard let server = layout.servers[backend]?[name] else { continue }
            let values = columns.map { Double(UInt64(Self.text(fields[$0])) ?? 0) }
            let counts = Counts(requests: values[0], errors: values[1] + values[2] + values[3])
            last["\(backend)/\(name)"] = counts
            guard var before = earlier["\(backend)/\(name)"] else { continue }
            // A reload starts the counters again.
            if counts.requests < before.requests || counts.errors < before.errors { before = Counts() }
            var sum = traffic[server.instance] ?? RouteTraffic(token: server.token)
            sum.requests += (counts.requests - before.requests) / seconds
            sum.errors += (counts.errors - before.errors) / seconds
            if counts.requests > before.requests { sum.latency = max(sum.latency, values[4]) }
            traffic[server.instance] = sum
        }
        return traffic
    }

    /// Returns the tokens of the servers that have HTTP requests under way, although the layout has dropped them.
    package static func busyTokens(in answer: String, droppedBy layout: Layout) -> Set<Int64> {
        let rows = answer.utf8.split(separator: UInt8(ascii: "\n"))
        let names = rows.first.map { fields(of: $0, upTo: .max).map(text) } ?? []
        guard let column = names.firstIndex(of: "scur"), column > 1 else { return [] }
        let wanted = layout.serverNames
        var tokens: Set<Int64> = []
        // A TCP route's connections may last for ever, and have no requests that could end.
        for row in rows.dropFirst() where row.first != UInt8(ascii: "t") {
            let fields = fields(of: row, upTo: column + 1)
            guard fields.count > column, Int(text(fields[column])) ?? 0 > 0, !wanted.contains(text(fields[1])),
                let run = Layout.Server.run(named: text(fields[1]))
            else { continue }
            tokens.insert(run.token)
        }
        return tokens
    }

    private static func fields(of row: Substring.UTF8View, upTo count: Int) -> [Substring.UTF8View] {
        row.split(separator: UInt8(ascii: ","), maxSplits: count, omittingEmptySubsequences: false)
    }

    private static func text(_ field: Substring.UTF8View) -> String { String(decoding: field, as: UTF8.self) }
}

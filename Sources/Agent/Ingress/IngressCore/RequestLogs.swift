import LaunchRecords

/// The latest requests of each launch that logs them.
///
/// HAProxy writes the lines to a ring in its own memory, so it never waits for a reader or a disk. The agent reads the ring
/// every second. Each launch has a bound of its own here, so a busy one does not push out the past of the others.
package struct RequestLogs: Sendable {
    /// The command whose answer has the lines of the ring, the oldest first.
    package static let command = "show events requests"

    static let ringSection = "ring requests\n  format raw\n  maxlen 2048\n  size 524288\n"
    /// Only a backend that raises the level gets its requests logged. A client's text is in hexadecimal, so it cannot
    /// pass for another field or line.
    static let frontendRules = [
        "log ring@requests len 2048 local0 notice",
        "log-format \"%b %rt %Ts%ms %[var(txn.client)] %ST %B %Ta %s %[var(txn.method),bytes(0,20)] "
            + "%[var(txn.path),bytes(0,300),hex] %[var(txn.host),bytes(0,260),hex]\"",
        "http-request set-log-level silent",
    ]
    static let backendRules = [
        "http-request set-log-level notice", "http-request set-var(txn.client) src",
        "http-request set-var(txn.method) method", "http-request set-var(txn.host) req.hdr(host)",
    ]

    private var requests: [RequestLog.Query: [LoggedRequest]] = [:]
    /// The last line that was read from each worker. The number of the request in it makes it unique.
    private var lastLines: [Int32: [UInt8]] = [:]

    package init() {}

    package subscript(launch: RequestLog.Query) -> [LoggedRequest] { requests[launch] ?? [] }

    /// Adds the new lines of the workers' rings, and forgets the launches that log no more.
    ///
    /// - Parameter answers: by the pid of the worker.
    package mutating func read(_ answers: [Int32: String], of layout: Layout) {
        let launches = (layout.rules ?? [:]).compactMapValues(\.log)
        let logging = Set(launches.values)
        requests = requests.filter { logging.contains($0.key) }
        lastLines = lastLines.filter { answers[$0.key] != nil }
        for (worker, answer) in answers {
            let lines = Self.lines(of: answer, after: lastLines[worker])
            if let last = lines.last { lastLines[worker] = last }
            for line in lines {
                let fields = line.split(separator: UInt8(ascii: " ")).map { String(decoding: $0, as: UTF8.self) }
                guard let launch = fields.first.flatMap({ launches[$0] }), let request = Self.request(fields) else {
                    continue
                }
                requests[launch, default: []].append(request)
            }
        }
        for (launch, all) in requests where all.count > RequestLog.capacity {
            requests[launch] = all.suffix(RequestLog.capacity)
        }
    }

    /// Reads from the end, so that the lines that are known cost nothing.
    private static func lines(of answer: String, after known: [UInt8]?) -> [[UInt8]] {
        var lines: [[UInt8]] = []
        var rest = Array(answer.utf8)[...]
        while !rest.isEmpty {
            let start = rest.lastIndex(of: UInt8(ascii: "\n")).map { $0 + 1 } ?? rest.startIndex
            let line = Array(rest[start...])
            if line == known { break }
            if !line.isEmpty { lines.append(line) }
            rest = rest[..<start].dropLast()
        }
        return lines.reversed()
    }

    private static func request(_ fields: [String]) -> LoggedRequest? {
        guard fields.count == 11, let time = Int64(fields[2]), let status = Int(fields[4]),
            let bytes = Int64(fields[5]), let milliseconds = Int64(fields[6])
        else { return nil }
        var request = LoggedRequest(
            time: Timestamp(milliseconds: time), client: fields[3], method: fields[8], host: text(fields[10]),
            path: text(fields[9]), status: status, bytes: bytes, milliseconds: milliseconds)
        request.instance = Layout.Server.run(named: fields[7])?.instance
        return request
    }

    /// Decodes a client's text, and writes all but visible ASCII as `%XX`.
    private static func text(_ hexadecimal: String) -> String {
        let digits = Array(hexadecimal.utf8)
        return stride(from: 1, to: digits.count, by: 2).map { end in
            let pair = String(decoding: digits[end - 1...end], as: UTF8.self)
            guard let byte = UInt8(pair, radix: 16), (0x21...0x7E).contains(byte) else { return "%" + pair }
            return String(UnicodeScalar(byte))
        }.joined()
    }
}

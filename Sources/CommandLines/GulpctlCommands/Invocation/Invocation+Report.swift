import EtcdClient

/// The frame of the commands that etcdctl lacks. They use the library's client, and write sentences or JSON.
extension Invocation {
    /// Whether `--write-out` is a format that these commands have.
    var hasReportFormat: Bool { (try? options.outputFormat()).map { $0 is SimpleFormat || $0 is JSONFormat } == true }

    func withClient(_ body: (EtcdClient) async throws -> Void) async throws {
        let (_, connection) = try open()
        // A format that cannot show the answer must fail before anything has changed.
        guard hasReportFormat else {
            throw CommandFailure("this command writes only the formats simple and json", .badFeature)
        }
        let client = try await connection.makeClient()
        defer { Task { await client.close() } }
        try await body(client)
    }

    /// Prints the lines, or the JSON with `-w json`.
    func report(json: @autoclosure () throws -> [UInt8], lines: [String]) throws {
        let isJSON = try options.outputFormat() is JSONFormat
        console.write(isJSON ? try json() + [UInt8(ascii: "\n")] : Array(lines.map(Self.printable).joined().utf8))
    }

    /// Writes a line to standard error.
    func remark(_ line: String) { console.writeError(Self.printable(line)) }

    /// Any client can write names, and they must not steer the terminal.
    private static func printable(_ line: String) -> String {
        String(line.unicodeScalars.filter { $0.value >= 0x20 }) + "\n"
    }
}

import EtcdClient
import Foundation
import TextParsing

/// The shared part of `check perf` and `check datascale`: a named size of load, a prefix that must be empty before and
/// is empty afterwards, and the optional cleanup.
struct LoadCheck: Sendable {
    /// The sizes that `--load` names.
    enum Size: String, CaseIterable, Sendable {
        case small = "s"
        case medium = "m"
        case large = "l"
        case extraLarge = "xl"

        init(named name: String) throws(CommandFailure) {
            let longNames = ["small": Size.small, "medium": .medium, "large": .large, "xLarge": .extraLarge]
            guard let size = Size(rawValue: name) ?? longNames[name] else {
                throw CommandFailure("unknown load option \(name)", .badFeature)
            }
            self = size
        }
    }

    static func flags(prefix: String) -> [CommandFlag] {
        [
            .string("load", "s", "how much: s(mall), m(edium), l(arge) or xl(arge)").oneOf("s", "m", "l", "xl"),
            .string("prefix", prefix, "what the keys begin with; there must be none yet"),
            .bool("auto-compact", "compact the history afterwards"),
            .bool("auto-defrag", "give the disk space back afterwards"),
        ]
    }

    /// For what comes before and after the writing.
    private static let timeout = Duration.seconds(30)

    let invocation: Invocation
    let clients: [EtcdClient]
    let prefix: String

    /// - Parameter count: of clients that write at the same time.
    init(_ invocation: Invocation, clients count: Int) async throws {
        self.invocation = invocation
        prefix = invocation.flags.string("prefix")
        let (_, connection) = try invocation.open()
        var clients: [EtcdClient] = []
        for _ in 0..<count { clients.append(try await connection.makeClient()) }
        self.clients = clients
    }

    /// - Parameter deletion: the command that would empty the prefix, as the error shows it.
    func demandEmptyPrefix(deletion: String) async throws {
        guard try await clients[0].get(.prefix(prefix), options: .first(by: .key)).kvs.isEmpty else {
            throw CommandFailure(
                "prefix \(QuotedBytes.quote(prefix)) has keys. Delete with \(deletion) first", .invalidInput)
        }
    }

    /// Deletes what was written, and does what the flags ask for beyond that.
    func tidyUp() async throws {
        let console = invocation.console
        let revision = try await clients[0].delete(.prefix(prefix), timeout: Self.timeout).header.revision
        if invocation.flags.bool("auto-compact") {
            console.write("Compacting with revision \(revision)\n")
            try await clients[0].compact(to: revision, physically: true, timeout: Self.timeout)
            console.write("Compacted with revision \(revision)\n")
        }
        if invocation.flags.bool("auto-defrag") {
            for endpoint in try Endpoint.list(invocation.options.endpoints) {
                console.write("Defragmenting \(QuotedBytes.quote(endpoint.text))\n")
                try await clients[0].defragment(endpoint.address, timeout: Self.timeout)
                console.write("Defragmented \(QuotedBytes.quote(endpoint.text))\n")
            }
        }
    }

    func close() async { for client in clients { await client.close() } }
}

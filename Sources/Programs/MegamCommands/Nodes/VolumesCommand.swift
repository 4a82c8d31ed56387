import ArgumentParser
import AssemblyFile
import EtcdClient
import Foundation
import LaunchModel

struct VolumesCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "volumes",
        abstract: "List what nodes keep of instances that they do not have any more, or delete it.",
        discussion: """
            When an instance moves away, because its node was lost for a while, its working directory and its logs stay where \
            they are. They go when the assembly is destroyed, or by "megam volumes rm".

            \(CommandStatus.help)
            """,
        subcommands: [VolumesListCommand.self, VolumesRemoveCommand.self], defaultSubcommand: VolumesListCommand.self)
}

struct VolumesListCommand: StoreCommand {
    static let configuration = CommandConfiguration(
        commandName: "list", abstract: "List the directories that are kept, with their size and age.",
        discussion: CommandStatus.help)

    @OptionGroup var global: GlobalOptions

    func run(in session: Session) async throws {
        let inventory = try await session.store.inventory([
            .prefix(Keys.kept), .prefix(Keys.agents), .key(Keys.cluster),
        ])
        let rows = inventory.keptRows
        try session.print(rows) {
            var table = Table("DIRECTORY", "NODE", "SIZE", "KEPT FOR", "STATE")
            for row in rows {
                table.add(
                    "\(row.directory)", row.node, row.bytes.map(Words.bytes) ?? "-", Words.age(since: row.since),
                    row.state.rawValue)
            }
            return table.text(within: session.console.width)
        }
    }
}

/// A kept directory in the listing.
struct KeptRow: Encodable {
    enum State: String, Encodable {
        case kept
        /// A person has ordered its deletion, and its node has not carried that out yet.
        case deleting
        /// It is of another cluster than the store.
        case foreign
    }

    /// `INSTANCE@TOKEN`
    var directory: String
    var node: String
    var bytes: Int64?
    var since: Timestamp
    var state: State
}

extension Inventory {
    fileprivate var keptRows: [KeptRow] {
        kept.sorted { $0.key < $1.key }.flatMap { node, directories in
            directories.sorted { $0.key < $1.key }.map { id, directory in
                let orders = deletions[node] ?? []
                let isForeign = directory.cluster != nil && directory.cluster != cluster?.id
                let isOrdered =
                    orders.contains(.directory(id)) || (!isForeign && orders.contains(.assembly(id.instance.assembly)))
                return KeptRow(
                    directory: "\(id)", node: node, bytes: directory.bytes, since: directory.since,
                    state: isOrdered ? .deleting : isForeign ? .foreign : .kept)
            }
        }
    }
}

struct VolumesRemoveCommand: StoreCommand {
    static let configuration = CommandConfiguration(
        commandName: "rm", abstract: "Delete directories that are kept.",
        discussion: """
            Each is named as "megam volumes" shows it. A node that is away deletes it when it is back.

            \(CommandStatus.help)
            """)

    @Argument(help: "INSTANCE@TOKEN, one or several.")
    var directories: [String]

    @Option(help: "The node, where several keep a directory of that name.")
    var node: String?

    @OptionGroup var global: GlobalOptions

    func run(in session: Session) async throws {
        let inventory = try await session.store.inventory([.prefix(Keys.kept)])
        // All are looked up before the first is ordered: a slip of the pen deletes nothing.
        let places = try directories.map { try place(of: $0, inventory) }
        for (node, id) in places {
            let result = try await session.client.commit(
                Transaction.if(.exists(Keys.kept(node, id)))
                    .then(.put(Keys.deletion(node, .directory(id)), Deletion(since: .now, by: Self.caller).json)),
                mayRepeat: true)
            guard result.succeeded else {
                throw CommandFailure(.failed, "\(id) is not kept on \(node) any more")
            }
            if session.format == .table { try session.console.write("deleting \(id) on \(node)\n") }
        }
        if session.format != .table { try session.print(places.map { ["node": $0.0, "directory": "\($0.1)"] }) { "" } }
    }

    private func place(of name: String, _ inventory: Inventory) throws -> (String, KeptDirectory.ID) {
        let all = inventory.kept.flatMap { node, directories in directories.keys.map { (node, $0) } }
        guard let id = KeptDirectory.ID(name) else {
            throw CommandFailure(
                .usage, "\"\(name)\" is no directory such as hello.web.0@123; megam volumes lists them")
        }
        let places = all.filter { $0.1 == id && (node == nil || node == $0.0) }
        guard let place = places.first else {
            let near = Spelling.nearest(to: name, among: all.map { "\($0.1)" }).map { "did you mean \($0)?" }
            throw CommandFailure(
                .failed,
                "no \(node.map { "directory \(name) is kept on \($0)" } ?? "node keeps \(name)"); "
                    + (near ?? "megam volumes lists them"))
        }
        guard places.count == 1 else {
            throw CommandFailure(
                .usage,
                "\(places.map(\.0).sorted().joined(separator: " and ")) keep a directory \(name); say which by --node")
        }
        return place
    }
}

extension StoreCommand {
    /// The person who gives the order, as far as this machine knows.
    static var caller: String {
        "\(NSUserName())@\(ProcessInfo.processInfo.hostName)"
    }
}

import ArgumentParser
import LaunchModel
import Operations

struct DrainCommand: StoreCommand {
    static let configuration = CommandConfiguration(
        commandName: "drain", abstract: "Move instances off a node, and place no new ones there.",
        discussion: """
            Instances are replaced as in an update. An instance with a volume moves only by --with-data. The node stays \
            drained until --cancel, also through restarts.

            \(CommandStatus.help)
            """)

    @Argument(help: "The node.")
    var node: String

    @Flag(help: "Let the node take instances again. Nothing moves back.")
    var cancel = false
    @Flag(help: "Move volumes too, and delete each original when its instance runs on the copy.")
    var withData = false

    @OptionGroup var waiting: WaitOptions
    @OptionGroup var global: GlobalOptions

    func run(in session: Session) async throws {
        if cancel {
            guard !withData else { throw CommandFailure(.usage, "give --cancel or --with-data, not both") }
            try await session.cluster.endDrain(of: node)
            return session.tell { try session.print(["node": node]) { "\(node) takes instances again\n" } }
        }
        var drain = try await session.cluster.drain(node, withData: withData)
        await session.announce(
            "draining \(node): \(Words.count(drain.moving.count, "instance")) to move (request \(drain.request.id))\n"
                + drain.staying.map { "    \($0.instance) stays: \(printable($0.reason))\n" }.joined())
        drain.request = try await session.follow(drain.request, waiting)
        session.conclude(drain)
    }
}

struct MoveCommand: StoreCommand {
    static let configuration = CommandConfiguration(
        commandName: "move", abstract: "Move an instance to another node.",
        discussion: """
            Volumes travel only by --with-data, and none is deleted. An instance that is moved back without that flag \
            finds its volumes as it left them.

            \(CommandStatus.help)
            """)

    @Argument(help: "ASSEMBLY.COMPONENT.INDEX")
    var instance: String

    @Option(help: ArgumentHelp("The node to go to (default: the best one).", valueName: "node"))
    var to: String?

    @Flag(help: "Leave the instance's volumes behind, and start with empty ones.")
    var withoutData = false

    @Flag(help: "Copy the instance's volumes to the new node. It is down meanwhile.")
    var withData = false

    @OptionGroup var waiting: WaitOptions
    @OptionGroup var global: GlobalOptions

    func run(in session: Session) async throws {
        guard let id = InstanceID(instance) else {
            throw CommandFailure(
                .usage, "\"\(instance)\" is no instance such as hello.web.0 (ASSEMBLY.COMPONENT.INDEX)")
        }
        if withData {
            guard !withoutData else { throw CommandFailure(.usage, "give --with-data or --without-data, not both") }
            let move = try await session.cluster.moveWithData(id, to: to)
            return try await session.finish(move, "moving \(id) from \(move.from) to \(move.to)", waiting)
        }
        var move = try await session.cluster.move(id, to: to, withoutData: withoutData)
        await session.announce(
            "moving \(id) from \(move.from)\(to == nil ? ", likely" : "") to \(move.to) (request \(move.request.id))\n",
            warnings: move.warnings)
        move.request = try await session.follow(move.request, waiting)
        session.conclude(move)
    }
}

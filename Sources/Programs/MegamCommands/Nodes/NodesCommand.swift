import ArgumentParser
import AssemblyFile
import EtcdClient
import LaunchModel

struct NodesCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "nodes", abstract: "List the nodes, forget one that is gone, or adopt one.",
        discussion: CommandStatus.help,
        subcommands: [NodesListCommand.self, NodesForgetCommand.self, NodesAdoptCommand.self],
        defaultSubcommand: NodesListCommand.self)
}

struct NodesListCommand: StoreCommand {
    static let configuration = CommandConfiguration(
        commandName: "list", abstract: "List the nodes, with what is taken of them.", discussion: CommandStatus.help)

    @OptionGroup var global: GlobalOptions

    func run(in session: Session) async throws {
        let inventory = try await session.store.inventory([
            .prefix(Keys.nodes), .prefix(Keys.agents), .key(Keys.engineStatus),
        ])
        let nodes = inventory.nodes.keys.sorted().compactMap { Node($0, inventory) }
        let brake = inventory.engineStatus?.brake
        try session.print(Document(nodes: nodes, brake: brake, refusals: inventory.refusals)) {
            var table = Table("NAME", "STATE", "ZONE", "ADDRESS", "CORES", "MEMORY", "INSTANCES")
            for node in nodes {
                let (used, capacity) = (node.used, node.record.capacity)
                table.add(
                    node.record.name, node.isUp ? "up" : "down", node.record.zone ?? "-", node.record.address,
                    "\(Words.cores(used.millicores))/\(Words.cores(capacity.millicores))",
                    "\(Words.bytes(used.memoryBytes))/\(Words.bytes(capacity.memoryBytes))", "\(node.instances)")
            }
            return table.text(within: session.console.width)
        }
        for (node, refusal) in inventory.refusals.sorted(by: { $0.key < $1.key }) {
            session.console.complain(
                "warning: \(node) at \(refusal.address) does not work for this cluster: \(refusal.reason)")
        }
        if let brake {
            session.console.complain(
                "warning: the brake holds since \(Words.time(brake.since)), nothing is moved: \(brake.reason) "
                    + "(nodes that seem dead: \(brake.nodes.joined(separator: ", ")))")
        }
    }

    struct Document: Encodable {
        var nodes: [Node]
        var brake: EngineStatus.Brake?
        /// Agents that do not work for this cluster, by node.
        var refusals: [String: NodeRefusal]
    }

    struct Node: Encodable {
        var record: NodeRecord
        /// Its agent has a lease.
        var isUp: Bool
        var presence: NodePresence?
        /// The resources that the node's instances require.
        var used: Resources
        var instances: Int

        enum CodingKeys: String, CodingKey {
            case record
            case isUp = "up"
            case presence, used, instances
        }

        init?(_ name: String, _ inventory: Inventory) {
            guard let record = inventory.nodes[name]?.value else { return nil }
            self.record = record
            presence = inventory.presences[name]
            isUp = presence != nil
            used = Resources()
            instances = 0
            for (slot, assignment) in inventory.assignments where slot.node == name {
                let resources = assignment.value.component.requirements.resources
                used.millicores = used.millicores.addingReportingOverflow(resources.millicores).partialValue
                used.memoryBytes = used.memoryBytes.addingReportingOverflow(resources.memoryBytes).partialValue
                instances += 1
            }
        }
    }
}

struct NodesForgetCommand: StoreCommand {
    static let configuration = CommandConfiguration(
        commandName: "forget", abstract: "Forget a node that is down for good.",
        discussion: "Its record goes, so that nobody waits for it any longer.\n\n\(CommandStatus.help)")

    @Argument(help: "The node.")
    var name: String

    @OptionGroup var global: GlobalOptions

    func run(in session: Session) async throws {
        let result = try await session.client.change(
            Transaction.if(.exists(Keys.node(name)), .isAbsent(Keys.alive(name)))
                .then(.delete(.key(Keys.node(name))))
                .else(.get(.prefix(Keys.nodes))))
        if result.succeeded {
            if session.format == .table { session.tell { try session.console.write("forgot \(name)\n") } }
            return
        }
        var inventory = Inventory()
        inventory.add(result.get(0)?.kvs ?? [])
        guard inventory.nodes[name] == nil else {
            throw CommandFailure(.failed, "node \(name) is up; end its gulpd first, then forget it")
        }
        let names = inventory.nodes.keys.sorted()
        let hint = Spelling.nearest(to: name, among: names).map { "did you mean \($0)?" } ?? "megam nodes lists them"
        throw CommandFailure(.failed, "there is no node \"\(name)\"; \(hint)")
    }
}

struct NodesAdoptCommand: StoreCommand {
    static let configuration = CommandConfiguration(
        commandName: "adopt", abstract: "Let a node that has data of another cluster work for this one.",
        discussion: """
            What runs there and is not assigned to it here is stopped; its directories are kept (megam volumes).

            \(CommandStatus.help)
            """)

    @Argument(help: "The node.")
    var name: String

    @OptionGroup var global: GlobalOptions

    func run(in session: Session) async throws {
        let result = try await session.client.commit(
            Transaction.if(.exists(Keys.refusal(name)))
                .then(.put(Keys.adoption(name), NodeAdoption(since: .now, by: Self.caller).json))
                .else(.get(.key(Keys.node(name)))),
            mayRepeat: true)
        guard result.succeeded else {
            let isKnown = result.get(0)?.first != nil
            throw CommandFailure(
                .failed,
                isKnown
                    ? "node \(name) works for this cluster already, or its agent is not there to be adopted"
                    : "no agent of the name \"\(name)\" waits to be adopted; megam nodes lists those that do")
        }
        if session.format == .table { try session.console.write("adopted \(name)\n") }
    }
}

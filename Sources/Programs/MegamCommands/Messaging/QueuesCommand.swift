import ArgumentParser
import LaunchModel
import MessageQueues
import Operations

struct QueuesCommand: StoreCommand {
    static let configuration = CommandConfiguration(
        commandName: "queues", abstract: "Show the components' queues, and retry or delete given-up messages.",
        discussion: """
            STORED counts the queue's log. For each group, WAITING messages were never claimed, and OPEN ones are \
            with a worker or pause before another try. The oldest given-up messages stand below their group: \
            3 of them, or 100 if a queue is named.

            \(CommandStatus.help)
            """)

    @Argument(help: "The assembly (default: all).")
    var assembly: String?

    @Argument(help: "The queue (default: all).")
    var queue: String?

    @Option(help: "Only this group of workers.")
    var group: String?

    @Option(help: ArgumentHelp("Offer given-up messages to their group again.", valueName: "position|all"))
    var retry: String?

    @Option(help: ArgumentHelp("Delete given-up messages.", valueName: "position|all"))
    var discard: String?

    @Flag(help: "Delete the queue, or with --group only that group, with all unfinished messages.")
    var delete = false

    @OptionGroup var global: GlobalOptions

    private struct Listed: Encodable {
        var assembly: String
        var queue: QueueStatus
        /// By group.
        var givenUp: [String: [GivenUpMessage]] = [:]
    }

    func validate() throws {
        let changes = [retry != nil, discard != nil, delete].count { $0 }
        guard changes <= 1 else { throw ValidationError("give only one of --retry, --discard and --delete") }
        guard queue != nil || (changes == 0 && group == nil) else {
            throw ValidationError("name the assembly and the queue")
        }
        if let which = retry ?? discard, which != "all", Int64(which) == nil {
            throw ValidationError("\(which) is no position; write a number, or all")
        }
        if let complaint = assembly.flatMap(Names.complaint(about:)) { throw ValidationError(complaint) }
    }

    func run(in session: Session) async throws {
        do {
            guard let assembly, let name = queue else { return try await show(all(in: session), in: session) }
            let queue = try MessageQueues(session.client, assembly: assembly).queue(name)
            if delete {
                if let group { try await queue.group(group).delete() } else { try await queue.delete() }
                let subject = (group.map { "the group \($0) of " } ?? "") + "the queue \(name)"
                try session.print(["deleted": group ?? name]) { "deleted \(subject)\n" }
            } else if let which = retry ?? discard {
                let count = try await release(Int64(which), in: queue)
                let verb = retry == nil ? "discarded" : "retried"
                try session.print([verb: count]) { "\(verb) \(count) message\(count == 1 ? "" : "s")\n" }
            } else {
                try await show([Listed(assembly: assembly, queue: status(of: queue))], in: session)
            }
        } catch let error as QueueError {
            throw CommandFailure(error.kind == .invalid ? .usage : .failed, error.description)
        }
    }

    private func show(_ found: [Listed], in session: Session) async throws {
        var found = found
        var table = Table("ASSEMBLY", "QUEUE", "STORED", "SIZE", "GROUP", "WAITING", "OPEN", "GIVEN-UP")
        for (index, listed) in found.enumerated() {
            let (name, status) = (listed.assembly, listed.queue)
            let (stored, size) = ("\(status.next - status.first)", Words.bytes(status.bytes))
            if status.groups.isEmpty { table.add(name, status.name, stored, size, "-", stored, "0", "0") }
            for group in status.groups {
                let workers = try MessageQueues(session.client, assembly: name).queue(status.name).group(group.name)
                let messages = group.givenUp == 0 ? [] : try await workers.givenUp(limit: queue == nil ? 3 : 100)
                found[index].givenUp[group.name] = messages
                table.add(
                    name, status.name, stored, size, group.name, "\(group.waiting)", "\(group.open)",
                    "\(group.givenUp)", notes: messages.map(Self.line))
            }
        }
        try session.print(found) { found.isEmpty ? "no queues\n" : table.text() }
    }

    private static func line(_ given: GivenUpMessage) -> String {
        let body = Words.shortened(String(decoding: given.message.body.prefix(200), as: UTF8.self), to: 40)
        return "\(given.message.position) \"\(body)\": given up at attempt \(given.attempts): \(given.reason)"
    }

    private func all(in session: Session) async throws -> [Listed] {
        let names = try await session.client.folders(below: "/app/").filter { assembly ?? $0 == $0 }
        // Queues outlast their assembly unless it was destroyed with its volumes.
        if let assembly, names.isEmpty, try await session.client.get(.key(Keys.specification(assembly))).first == nil {
            throw try await session.store.notFound(assembly)
        }
        var found: [Listed] = []
        for name in names {
            found += try await MessageQueues(session.client, assembly: name).statuses().map {
                Listed(assembly: name, queue: $0)
            }
        }
        return found
    }

    /// Returns the status of the named queue, with only the named group.
    private func status(of queue: MessageQueue) async throws -> QueueStatus {
        var status = try await queue.status()
        guard status.next > 1 || !status.groups.isEmpty else {
            throw CommandFailure(.failed, "there is no queue \(queue.name); megam queues lists them")
        }
        guard let group else { return status }
        status.groups.removeAll { $0.name != group }
        guard !status.groups.isEmpty else {
            throw CommandFailure(.failed, "the queue \(queue.name) has no group \(group)")
        }
        return status
    }

    /// Retries or discards one position, or all for nil, and returns their number.
    private func release(_ position: Int64?, in queue: MessageQueue) async throws -> Int {
        let names = try await status(of: queue).groups.filter { $0.givenUp > 0 }.map(\.name)
        guard names.count <= 1 else {
            throw CommandFailure(.usage, "choose with --group among \(names.joined(separator: ", "))")
        }
        let workers = try queue.group(names.first ?? group ?? ConsumerGroup.defaultName)
        let release = retry == nil ? workers.discard : workers.retry
        if let position {
            try await release(position)
            return 1
        }
        var (count, next) = (0, Int64(0))
        while let message = try await workers.givenUp(from: next, limit: 1).first?.message {
            try await release(message.position)
            (count, next) = (count + 1, message.position + 1)
        }
        return count
    }
}

import ArgumentParser
import Foundation
import LaunchModel
import MessageQueues
import Operations

struct QueuesCommand: StoreCommand {
    static let configuration = CommandConfiguration(
        commandName: "queues", abstract: "Show the components' queues, and retry or delete given-up messages.",
        discussion: """
            STORED counts the queue's log. For each group, WAITING messages were never claimed, and OPEN ones are \
            with a worker or pause before another try. The oldest given-up messages are listed below their group: \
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
        if let assembly, let queue, delete {
            try await session.cluster.deleteQueue(of: assembly, named: queue, group: group)
            let subject = (group.map { "the group \($0) of " } ?? "") + "the queue \(queue)"
            try session.print(["deleted": group ?? queue]) { "deleted \(subject)\n" }
        } else if let assembly, let queue, let which = retry ?? discard {
            let count = try await session.cluster.releaseGivenUp(
                of: assembly, queue: queue, group: group, position: Int64(which), retry: retry != nil)
            let verb = retry == nil ? "discarded" : "retried"
            try session.print([verb: count]) { "\(verb) \(Words.count(count, "message"))\n" }
        } else {
            let found = try await session.cluster.queues(of: assembly, named: queue, group: group)
            try session.print(found) { found.isEmpty ? "no queues\n" : Self.table(found).text() }
        }
    }

    private static func table(_ found: [ListedQueue]) -> Table {
        var table = Table("ASSEMBLY", "QUEUE", "STORED", "SIZE", "GROUP", "WAITING", "OPEN", "GIVEN-UP")
        for listed in found {
            let (name, status) = (listed.assembly, listed.queue)
            let (stored, size) = ("\(status.next &- status.first)", Words.bytes(status.bytes))
            if status.groups.isEmpty { table.add(name, status.name, stored, size, "-", stored, "0", "0") }
            for group in status.groups {
                table.add(
                    name, status.name, stored, size, group.name, "\(group.waiting)", "\(group.open)",
                    "\(group.givenUp)", notes: (listed.givenUp[group.name] ?? []).map(line))
            }
        }
        return table
    }

    private static func line(_ given: ListedQueue.GivenUp) -> String {
        let bytes = given.bodyBase64.flatMap { Data(base64Encoded: $0) } ?? Data((given.body ?? "").utf8)
        let body = Words.shortened(String(decoding: bytes.prefix(200), as: UTF8.self), to: 40)
        return "\(given.position) \"\(body)\": given up at attempt \(given.attempts): \(given.reason)"
    }
}

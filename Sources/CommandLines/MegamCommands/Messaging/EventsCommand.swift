import ArgumentParser
import EventStream
import Foundation
import LaunchModel
import Operations

struct EventsCommand: StoreCommand {
    static let configuration = CommandConfiguration(
        commandName: "events", abstract: "Show what happened to an assembly.",
        discussion: """
            The newest 200 or so are kept, for as long as the assembly is there. \
            With -w, json is one line an event and yaml one document an event; without, it is one list.

            With --from or --all, each event has its position, and -w never ends. Missing events are reported in a \
            warning, and as "gap" in json and yaml.

            \(CommandStatus.help)
            """)

    @Argument(help: "The assembly (default: that of the project in this folder).")
    var name: String?

    @Flag(help: "Show the events of all assemblies.")
    var all = false

    @Option(
        help: ArgumentHelp("Show the events after this position; 0 for all, now for new ones.", valueName: "position"))
    var from: String?

    @Flag(name: [.short, .long], help: "Go on with new events until the assembly is gone.")
    var watch = false

    @OptionGroup var global: GlobalOptions

    func validate() throws {
        if !all { try ProjectFolder.validate(given: name) }
        if name != nil, all { throw ValidationError("give either an assembly or --all") }
        if let from, from != "now", EventPosition(from) == nil {
            throw ValidationError("--from \(from): write 0, now, or the position of an event, such as 1234.shop.17")
        }
    }

    func run(in session: Session) async throws {
        if all { return try await stream(of: nil, in: session) }
        let name = try await session.assembly(named: self.name)
        guard from == nil else { return try await stream(of: name, in: session) }
        let past = try await session.cluster.progress(of: name)
        guard watch else {
            return try session.print(past.events.map(\.event)) {
                past.events.map { Self.line($0.event) + "\n" }.joined()
            }
        }
        var last = Int.min
        func print(_ progress: AssemblyProgress) throws {
            for entry in progress.events where entry.sequence > last {
                last = entry.sequence
                try session.printNext(entry.event) { Self.line(entry.event) }
            }
        }
        try print(past)
        try await session.cluster.followProgress(of: name, launch: past.launch, after: past.position) { progress in
            try print(progress)
            return false
        }
    }

    /// - Parameter name: nil for all assemblies.
    private func stream(of name: String?, in session: Session) async throws {
        let cluster = session.cluster
        let present = try await cluster.events(of: name, from: nil)
        var page =
            from == "now"
            ? present : try await cluster.events(of: name, from: from.flatMap { EventPosition($0) } ?? .start)
        // A destroyed assembly still has events in the history, and a follower may wait for the next launch.
        if let name, page.events.isEmpty {
            do { _ = try await cluster.specification(of: name) } catch let error where watch && error.isNotFound {
                session.console.complain("warning: there is no assembly \"\(name)\" at present")
            }
        }
        while watch {
            if let gap = page.gap {
                session.console.complain("warning: \(gap)")
                if session.format != .table { try session.printNext(["gap": gap]) { gap } }
            }
            for entry in page.events { try session.printNext(entry) { Self.line(of: entry) } }
            page = try await cluster.nextEvents(of: name, from: page.next)
        }
        while page.next < present.next {
            let more = try await cluster.events(of: name, from: page.next)
            page.events += more.events
            (page.next, page.gap) = (more.next, page.gap ?? more.gap)
        }
        if let gap = page.gap { session.console.complain("warning: \(gap)") }
        try session.print(page) { page.events.map { Self.line(of: $0) + "\n" }.joined() }
    }

    private static func line(of entry: EventPage.Entry) -> String { "\(entry.position)  \(line(entry.event))" }

    /// An event in a line for people.
    static func line(_ event: AssemblyEvent) -> String {
        var text = event.text
        // Most sentences name what they are about.
        let names = [event.instance?.description, event.node].compactMap(\.self)
        let missing = names.filter { !text.contains($0) }.map { $0 == event.node ? "on \($0)" : $0 }
        if !missing.isEmpty { text += " (\(missing.joined(separator: " ")))" }
        let state = event.state.rawValue.padding(toLength: 12, withPad: " ", startingAt: 0)
        return "\(Words.time(event.time))  \(state)  \(printable(text))"
    }
}

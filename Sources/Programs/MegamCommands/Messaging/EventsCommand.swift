import ArgumentParser
import EtcdClient
import EventStream
import LaunchModel
import Operations

struct EventsCommand: StoreCommand {
    static let configuration = CommandConfiguration(
        commandName: "events", abstract: "Show what happened to an assembly.",
        discussion: """
            The newest 200 or so are kept, for as long as the assembly is there. \
            With -w, json is one line an event and yaml one document an event; without, it is one list.

            With --from or --all, each event has its position, and -w never ends. Missing events are told in a \
            warning, and as "gap" in json and yaml.

            \(CommandStatus.help)
            """)

    @Argument(help: "The assembly.")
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
        if name == nil, !all { throw ValidationError("Missing expected argument '<name>'") }
        if name != nil, all { throw ValidationError("give either an assembly or --all") }
        if let from, from != "now", EventPosition(from) == nil {
            throw ValidationError("--from \(from): write 0, now, or the position of an event, such as 1234.shop.17")
        }
    }

    func run(in session: Session) async throws {
        guard let name, from == nil else { return try await stream(in: session) }
        let read = try await session.store.inventory([
            .key(Keys.specification(name)), .prefix(Keys.events(name)),
        ])
        guard let launch = read.specifications[name]?.createRevision else {
            throw try await session.store.notFound(name)
        }
        let past = (read.events[name] ?? [:]).sorted { $0.key < $1.key }
        guard watch else {
            return try session.print(past.map(\.value)) { past.map { Self.line($0.value) + "\n" }.joined() }
        }
        for (_, event) in past { try session.printNext(event) { Self.line(event) } }
        var last = past.last?.key ?? 0
        try await session.store.changes(of: .prefix(Keys.assembly(name)), after: read.revision) { change in
            let (inventory, isGone) = change.read(of: name, launch: launch)
            // The keys that were just read belong to another launch.
            if isGone, case .everything = change { return true }
            for (sequence, event) in (inventory.events[name] ?? [:]).sorted(by: { $0.key < $1.key })
            where sequence > last {
                last = sequence
                try session.printNext(event) { Self.line(event) }
            }
            return isGone
        }
    }

    private func stream(in session: Session) async throws {
        let stream = EventStream(session.client, assembly: name)
        let end = try await stream.end()
        var page = try await stream.read(from: from == "now" ? end : from.flatMap { EventPosition($0) } ?? .start)
        // A destroyed assembly still has events in the history, and a follower may wait for the next launch.
        if let name, page.events.isEmpty, try await session.client.get(.key(Keys.specification(name))).first == nil {
            guard watch else { throw try await session.store.notFound(name) }
            session.console.complain("warning: there is no assembly \"\(name)\" at present")
        }
        while watch {
            if let gap = page.gap {
                session.console.complain("warning: \(gap)")
                if session.format != .table { try session.printNext(["gap": gap]) { gap } }
            }
            for entry in page.events { try session.printNext(entry) { Self.line(of: entry) } }
            page = try await Self.waitForPage(of: stream, from: page.next)
        }
        while page.next < end {
            let more = try await stream.read(from: page.next)
            page.events += more.events
            (page.next, page.gap) = (more.next, page.gap ?? more.gap)
        }
        if let gap = page.gap { session.console.complain("warning: \(gap)") }
        try session.print(page) { page.events.map { Self.line(of: $0) + "\n" }.joined() }
    }

    /// Reads the next page, through outages of the store.
    private static func waitForPage(of stream: EventStream, from position: EventPosition) async throws -> EventPage {
        while true {
            do { return try await stream.read(from: position, wait: .seconds(60)) } catch let error as EtcdError
                where error.code == .unavailable || error.code == .deadlineExceeded || error.reason == .compacted
            {
                try await Task.sleep(for: .milliseconds(200))
            }
        }
    }

    private static func line(of entry: EventPage.Entry) -> String { "\(entry.position)  \(line(entry.event))" }

    /// An event in a line for people.
    static func line(_ event: AssemblyEvent) -> String {
        var text = event.text
        // Most sentences name what they are about.
        let subject = [event.instance?.description, event.node.map { "on \($0)" }].compactMap(\.self)
        let missing = subject.filter { !text.contains($0) }
        if !missing.isEmpty { text += " (\(missing.joined(separator: " ")))" }
        let state = event.state.rawValue.padding(toLength: 12, withPad: " ", startingAt: 0)
        return "\(Words.time(event.time))  \(state)  \(printable(text))"
    }
}

import ArgumentParser
import Feedback
import LaunchModel
import Operations
import PolicyPlanning
import Waiting

struct TopCommand: StoreCommand {
    static let configuration = CommandConfiguration(
        commandName: "top", abstract: "Show what instances and nodes use, and what components report.",
        discussion: """
            The figures come from the agents; one that cannot be asked makes the exit code 1. CPU is in cores. A dash means \
            that a figure is not known. With -o json each line has one node's figures at one time, and \
            `megam policy test --from` reads such lines.

            \(CommandStatus.help)
            """)

    @Argument(help: "An assembly, one of its components, or one instance (default: all, and the nodes).")
    var name: String?

    @Flag(name: [.short, .long], help: "Go on, with new figures every two seconds.")
    var watch = false

    @Option(help: "Show all that was recorded since this time or age, such as 12h.", transform: timeAgo)
    var since: Duration?

    @OptionGroup var global: GlobalOptions

    private typealias Shown = (node: String, frame: Frame)

    func run(in session: Session) async throws {
        var isFirst = true
        var shownUntil: [String: Int64] = [:]
        var past = since?.milliseconds ?? Recording.freshMilliseconds
        var asked = ContinuousClock.now
        let showsAll = since != nil || (watch && session.format != .table)
        try await poll(every: .seconds(2)) {
            if !isFirst { past = Recording.freshMilliseconds + (showsAll ? asked.duration(to: .now).milliseconds : 0) }
            asked = .now
            let recording = try await session.cluster.feedback(of: name, lastMilliseconds: past, isRepeated: !isFirst)
            isFirst = false
            var shown: [Shown] = []
            for (node, frames) in recording.frames {
                // Each call compares the clocks again, so a frame's time may differ a little from that of the last
                // call.
                let fresh = showsAll ? frames.drop { $0.time < shownUntil[node] ?? 0 } : frames.suffix(1)
                shown += fresh.map { (node, $0) }
                if let last = frames.last { shownUntil[node] = last.time + 500 }
            }
            try print(shown.sorted { ($0.frame.time, $0.node) < ($1.frame.time, $1.node) }, session)
            guard watch else {
                try Recording.requireWhole(gaps: recording.gaps)
                return true
            }
            for gap in recording.gaps { session.console.complain(gap) }
            return false
        }
    }

    private func print(_ shown: [Shown], _ session: Session) throws {
        guard session.format == .table else {
            for (node, frame) in shown { try session.printNext(Recording.Line(frame, of: node)) { "" } }
            return
        }
        var tables = (name == nil ? [nodeTable(shown)] : []) + [instanceTable(shown)]
        if since == nil { for index in tables.indices { tables[index].remove(column: "TIME") } }
        let clearing = watch && since == nil && session.console.isTerminal ? "\u{1b}[H\u{1b}[2J" : ""
        try session.console.write(
            clearing + tables.map { $0.text(within: session.console.width) }.joined(separator: "\n"))
    }

    private func nodeTable(_ shown: [Shown]) -> Table {
        var table = Table("TIME", "NODE", "CPU", "MEMORY", "FREE", "DISK READ, WRITE", "FREE", "NET IN, OUT")
        for (node, frame) in since == nil ? shown.sorted(by: { $0.node < $1.node }) : shown {
            guard let sample = frame.samples[Sample.node] else { continue }
            func size(_ name: String) -> String {
                sample[name].map { Figures.value($0, of: Metric.memory.rawValue) } ?? "-"
            }
            table.add(
                Words.time(Timestamp(milliseconds: frame.time)), node, sample.cell(.cpu), sample.cell(.memory),
                size("memory-free"), sample.cell(.diskRead, .diskWrite), size("disk-free"),
                sample.cell(.networkIn, .networkOut))
        }
        return table
    }

    private func instanceTable(_ shown: [Shown]) -> Table {
        var rows: [(time: Int64, instance: InstanceID, node: String, sample: Sample)] = []
        for (node, frame) in shown {
            for (name, sample) in frame.samples {
                if let instance = InstanceID(name) {
                    rows.append((since == nil ? 0 : frame.time, instance, node, sample))
                }
            }
        }
        var table = Table(
            "TIME", "INSTANCE", "NODE", "CPU", "MEMORY", "DISK READ, WRITE", "NET IN, OUT", "RESTARTS", "HEALTHY")
        for (time, instance, node, sample) in rows.sorted(by: { ($0.time, $0.instance) < ($1.time, $1.instance) }) {
            let reported = zip(sample.names, sample.values).filter { Metric(rawValue: $0.0) == nil }
            table.add(
                Words.time(Timestamp(milliseconds: time)), "\(instance)", node, sample.cell(.cpu), sample.cell(.memory),
                sample.cell(.diskRead, .diskWrite), sample.cell(.networkIn, .networkOut), sample.cell(.restarts),
                sample[Metric.healthy.rawValue].map { $0 == 1 ? "yes" : "no" } ?? "-",
                notes: reported.isEmpty ? [] : [reported.map { "\($0)=\(Figures.number($1))" }.joined(separator: " ")])
        }
        if rows.allSatisfy({ $0.sample[Metric.networkIn.rawValue] == nil }) { table.remove(column: "NET IN, OUT") }
        return table
    }
}

extension Sample {
    fileprivate func cell(_ metrics: Metric...) -> String {
        let texts = metrics.compactMap { metric in
            self[metric.rawValue].map { metric.isBytes ? Figures.value($0, of: metric.rawValue) : Figures.number($0) }
        }
        return texts.isEmpty ? "-" : texts.joined(separator: ", ")
    }
}

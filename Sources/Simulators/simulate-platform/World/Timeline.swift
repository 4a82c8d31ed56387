import Logging

@testable import StoreSimulation

/// Prints what happens in a run, if a person wants to read it, and keeps a digest of it.
final class Timeline: SingleThreaded, @unchecked Sendable {
    private let isShown: Bool
    private(set) var digest = TraceDigest()
    private(set) var census: [Situation: Int] = [:]

    init(isShown: Bool) { self.isShown = isShown }

    /// Formats a time of the run as `MINUTES:SECONDS.MILLISECONDS`.
    static func clock(_ time: Microseconds) -> String {
        let seconds = String(time / 1_000_000 % 60 + 100).dropFirst()
        let milliseconds = String(time / 1_000 % 1_000 + 1_000).dropFirst()
        return "\(time / 60_000_000):\(seconds).\(milliseconds)"
    }

    /// Records an event of the simulated world.
    func note(_ source: String, _ text: String) {
        digest.add(UInt64(Scheduler.shared.now))
        digest.add(Array(text.utf8))
        show(source, text)
    }

    func count(_ situation: Situation) { census[situation, default: 0] += 1 }

    /// Returns the logger of a process. Its lines stay out of the digest, because they may name the run's folder.
    func logger(of process: SimulatedProcess) -> Logger {
        let source = "\(process.machine.name) \(process.name)"
        return Logger(label: source) { _ in
            Handler(timeline: self, source: source, logLevel: isShown ? .info : .critical)
        }
    }

    private func show(_ source: String, _ text: String) {
        guard isShown else { return }
        let padding = String(repeating: " ", count: max(1, 11 - source.count))
        say("\(Self.clock(Scheduler.shared.now))  \(source)\(padding)\(text)")
    }

    private struct Handler: LogHandler {
        let timeline: Timeline
        let source: String
        var logLevel: Logger.Level
        var metadata: Logger.Metadata = [:]

        subscript(metadataKey key: String) -> Logger.Metadata.Value? {
            get { metadata[key] }
            set { metadata[key] = newValue }
        }

        func log(event: LogEvent) {
            let fields = (event.metadata ?? [:]).filter { $0.key != "node" }.map { " \($0.key)=\($0.value)" }.sorted()
            timeline.show(source, "\(event.message)\(fields.isEmpty ? "" : " ")\(fields.joined())")
        }
    }
}

/// The situations that a run counts, so that one sees whether the seeds reach them.
enum Situation: String, CaseIterable, Codable, CodingKeyRepresentable {
    case commandsDone = "commands done"
    case commandsRefused = "commands refused or unanswered"
    case faults = "faults"
    case answersLost = "answers lost"
    case storeElections = "elections in the store"
    case engineElections = "elections of an engine"
    case nodeLeasesEnded = "leases of nodes ended"
    case runsStarted = "runs started"
    case runsAdopted = "runs adopted by a new agent"
    case runsKilledAtDeadline = "runs killed at their deadline"
    case deploymentsSucceeded = "deployments succeeded"
    case deploymentsFailed = "deployments failed"
    case deploymentsInterrupted = "deployments superseded or cancelled"
    case handOvers = "hand-overs of a primary"
    case failovers = "failovers of a primary"
    case backups = "backups"
    case volumesRestored = "volumes restored"
    case restoresUndone = "restores undone"
    case volumesCopied = "volumes copied to another node"
    case volumesDeleted = "volumes deleted"
    case trialsPassed = "drills and rehearsals passed"
    case trialsNotPassed = "drills and rehearsals failed, skipped or cancelled"
    case machinesCreated = "machines created"
    case machinesDeleted = "machines deleted"
    case reboots = "planned reboots"
    case upgrades = "programs upgraded"
    case incidents = "incidents opened"
}

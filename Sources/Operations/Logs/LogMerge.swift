import AgentAPI
import Foundation
import GRPC
import LaunchModel

/// Merges an assembly's log lines from several agents by time.
struct LogMerge {
    let agents: AgentLogs
    /// The last lines of each place that has no position yet; 0: all.
    let tail: Int64
    /// Whether unfinished lines come too. If a follower goes on, it gets them instead.
    let showsUnfinished: Bool
    let progress: LogProgress
    let receive: LogReader.Receiver

    /// The state of a source after all of its lines have been told.
    struct End {
        var position: LogPosition
        var isAgentAway = false
    }

    /// Delivers the existing lines, and names the agents that cannot be asked. It holds one response of each in memory.
    ///
    /// - Parameter addresses: of the nodes' agents.
    func run(_ slots: [Slot], addresses: [String: String]) async throws -> [Slot: End] {
        // An agent answers only this many calls at a time. Further instances on its node are read in later batches, and
        // lines are sorted by time only within a batch.
        let callsOfAnAgent = 32
        var batches: [[Slot]] = [[]]
        var seen: [String: Int] = [:]
        for slot in slots {
            let batch = seen[slot.node, default: 0] / callsOfAnAgent
            seen[slot.node, default: 0] += 1
            if batch == batches.count { batches.append([]) }
            batches[batch].append(slot)
        }
        var ends: [Slot: End] = [:]
        for batch in batches {
            ends.merge(try await runBatch(batch, addresses: addresses)) { _, new in new }
        }
        return ends
    }

    private func runBatch(_ slots: [Slot], addresses: [String: String]) async throws -> [Slot: End] {
        var ends: [Slot: End] = [:]
        var sources: [Source] = []
        for (slot, opened) in await open(slots, addresses) {
            var source = Source(slot: slot, position: progress[slot] ?? LogPosition())
            switch opened {
            case .success(let stream): source.stream = stream
            case .failure(let error): source.failure = error
            }
            await source.fill()
            sources.append(source)
        }
        while true {
            let ready = sources.indices.filter { sources[$0].nextTime != nil }
            guard let first = ready.min(by: { sources[$0].sortKey < sources[$1].sortKey }) else { break }
            // Take this source's lines up to the time of the next line of any other source.
            let limit = ready.filter { $0 != first }.compactMap { sources[$0].nextTime }.min() ?? .max
            try await receive(.lines(sources[first].popLines(upTo: limit)))
            await sources[first].fill()
        }
        // A cancelled stream looks like one that has ended.
        try Task.checkCancellation()
        for source in sources {
            let slot = source.slot
            ends[slot] = End(position: source.position)
            switch source.failure {
            case let error? where error.code == .notFound:
                if !progress.isCaughtUp { try await receive(.notice("\(slot.instance) has no log on \(slot.node)")) }
            case let error?:
                try await receive(
                    .notice("the agent of \(slot.node) cannot be asked for \(slot.instance): \(error.message)"))
                ends[slot]?.isAgentAway = true
            case nil: try await receive(.lines(LogBatch(slot, [], source.position)))
            }
        }
        return ends
    }

    /// Opens all streams concurrently, so that an unreachable agent costs its timeout only once.
    private func open(
        _ slots: [Slot], _ addresses: [String: String]
    ) async -> [(Slot, Result<LogStream, RPCError>)] {
        await withTaskGroup(of: (Slot, Result<LogStream, RPCError>).self) { group in
            for slot in slots {
                group.addTask { [agents, tail, showsUnfinished, position = progress[slot]] in
                    guard let address = addresses[slot.node] else {
                        return (slot, .failure(RPCError(.unavailable, "the node has no record")))
                    }
                    do {
                        let stream = try await agents.ask(
                            slot.node, at: address, slot.instance, tail: position == nil ? tail : 0,
                            cursor: position?.cursor ?? Data(), follow: false, unfinished: showsUnfinished)
                        return (slot, .success(stream))
                    } catch { return (slot, .failure(error as? RPCError ?? RPCError(.unknown, "\(error)"))) }
                }
            }
            var opened: [(Slot, Result<LogStream, RPCError>)] = []
            for await result in group { opened.append(result) }
            return opened.sorted { $0.0 < $1.0 }
        }
    }

    private struct Source {
        let slot: Slot
        /// The end of the lines taken.
        var position: LogPosition
        var stream: LogStream?
        var lines: ArraySlice<LogLine> = []
        /// The end of the lines that wait.
        var cursor = Data()
        var failure: RPCError?

        var nextTime: Int64? { lines.first?.nanoseconds }
        var sortKey: (Int64, Slot) { (nextTime ?? .max, slot) }

        mutating func popLines(upTo time: Int64) -> LogBatch {
            // Return at least one line, because other sources may have the same time.
            let taken = lines.prefix(1) + lines.dropFirst().prefix { $0.nanoseconds <= time }
            lines = lines.dropFirst(taken.count)
            if lines.isEmpty {
                position = LogPosition(cursor: cursor)
            } else {
                for line in taken { position.advance(over: line) }
            }
            return LogBatch(slot, Array(taken), position)
        }

        /// Waits until there are lines, or will be none.
        mutating func fill() async {
            while lines.isEmpty, stream != nil {
                do {
                    guard let response = try await stream?.next() else {
                        stream = nil
                        return
                    }
                    lines = position.newLines(in: response)[...]
                    cursor = response.cursor
                } catch {
                    failure = error as? RPCError ?? RPCError(.unknown, "\(error)")
                    stream = nil
                }
            }
        }
    }
}

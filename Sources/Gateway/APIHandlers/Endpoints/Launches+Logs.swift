import AssemblySources
import Foundation
import LaunchModel
import Operations
import REST
import Synchronization
import TextParsing

extension Launches {
    private struct LastLines: Codable {
        var items: [LogEntry] = []
        var gaps: [String] = []
    }

    private struct LogGap: Codable { var text: String }
    private struct LogEnd: Codable { var complete: Bool }

    /// Describes the events of the stream for OpenAPI.
    private struct LogEvent: Codable, CustomSchema {
        static var schema: JSONSchema { .anyOf([.of([LogEntry].self), .of(LogGap.self), .of(LogEnd.self)]) }
        static var placeholder: Self { Self() }
    }

    /// The limit of an answer that is held in memory. Streams and downloads have none.
    private static let mostLogBytes = 8 << 20
    private static let part = Parameter.text("instance", "A component (web) or an instance (web.0).", example: "web")
    private static let text = Parameter.text(
        "text", "Of the lines that are read, only those with this text, in any case.")
    private static let tail = Parameter.integer("tail", "The last lines of each instance; 0 for all.", 0...10_000).or(
        200)
    private static let since = Parameter.parsed(
        "since", "Only lines from this time on: \(TimeText.forms).", example: "2h"
    ) { text in
        (try? TimeText.span(text, now: Timestamp.now.milliseconds)).map { Timestamp(milliseconds: $0.lowerBound) }
    }
    private static let follow = Parameter.parsed(
        "follow", "With false, it ends after the existing lines.", example: "false"
    ) {
        Bool($0)
    }

    var logRoutes: [Route] {
        let (logs, common): (_, [any AnyParameter]) = (
            "/v2/assemblies/{name}/logs", [Parameters.name, Self.part, Self.text, Self.since]
        )
        return [
            .json(
                .get, logs, "Shows the last lines, the oldest first.", parameters: common + [Self.tail],
                handler: lastLines),
            .events(
                "\(logs)/stream", "Follows the log.", parameters: common + [Self.tail, Self.follow], of: LogEvent.self,
                handler: streamLog
            )
            .described("The events are `lines`, `gap` with a sentence about an agent, and `end`."),
            .raw(
                .get, "\(logs)/download", "Downloads all lines that the agents have.", parameters: common,
                produces: ["text/plain"], handler: downloadLog),
        ]
    }

    private func reader(_ call: Call, tail: Int) async throws -> LogReader {
        let viewed = try await assemblySnapshot(call)
        let name = viewed.assembly.name
        let subject = call[Self.part].map { InstanceID($0)?.assembly == name ? $0 : "\(name).\($0)" } ?? name
        return try await explaining {
            try LogReader(
                viewed.assembly, in: viewed.snapshot.places(of: name), as: client, subject: subject,
                tail: tail == 0 ? nil : Int64(tail)
            ) { [view] in
                await view.latest?.places(of: name) ?? Inventory()
            }
        }
    }

    /// The search comes after the redaction, so that it cannot be used to guess a secret.
    private func lines(of batch: LogBatch, _ reader: LogReader, _ call: Call) async -> [LogEntry] {
        let (name, launch) = (reader.assembly.name, reader.assembly.launch)
        guard let snapshot = await view.latest, snapshot.entries[name]?.launch ?? launch == launch else { return [] }
        let (redaction, wanted) = (snapshot.redaction(of: name), call[Self.text] ?? "")
        return batch.entries.compactMap { entry in
            var entry = entry
            if !redaction.isEmpty {
                entry.text =
                    entry.unfinished == true ? redaction.hideUnfinished(entry.text) : redaction.hide(entry.text)
            }
            return wanted.isEmpty || entry.text.range(of: wanted, options: .caseInsensitive) != nil ? entry : nil
        }
    }

    private func lastLines(_ call: Call) async throws -> LastLines {
        let reader = try await reader(call, tail: call[Self.tail])
        let collected = Mutex((lines: ArraySlice<LogEntry>(), bytes: 0, gaps: Set<String>()))
        let size: @Sendable (LogEntry) -> Int = { $0.text.utf8.count + 128 }
        try await reader.read(follow: false, since: call[Self.since]) { news in
            if case .notice(let text) = news { collected.withLock { _ = $0.gaps.insert(text) } }
            guard case .lines(let batch) = news else { return }
            let lines = await self.lines(of: batch, reader, call)
            collected.withLock { all in
                all.lines += lines
                all.bytes += lines.map(size).reduce(0, +)
                while all.bytes > Self.mostLogBytes, let oldest = all.lines.popFirst() {
                    all.bytes -= size(oldest)
                    all.gaps.insert("older lines are left out, because an answer holds 8 MiB; download the log")
                }
            }
        }
        return collected.withLock { LastLines(items: Array($0.lines), gaps: $0.gaps.sorted()) }
    }

    private func streamLog(_ call: Call) async throws -> EventFeed {
        let (reader, follows) = (try await reader(call, tail: call[Self.tail]), call[Self.follow] ?? true)
        return EventFeed { send in
            let isComplete = Mutex(true)
            try await reader.read(follow: follows, since: call[Self.since]) { news in
                switch news {
                case .lines(let batch):
                    let lines = await self.lines(of: batch, reader, call)
                    if !lines.isEmpty { try await send(ServerEvent(lines, name: "lines")) }
                case .notice(let text): try await send(ServerEvent(LogGap(text: text), name: "gap"))
                case .caughtUp(let isWhole): isComplete.withLock { $0 = isWhole }
                case .sources: break
                }
            }
            // A gateway that stops must not say that the log has ended.
            try Task.checkCancellation()
            try await send(ServerEvent(LogEnd(complete: isComplete.withLock { $0 }), name: "end"))
        }
    }

    private func downloadLog(_ call: Call) async throws -> Reply {
        let reader = try await reader(call, tail: 0)
        return .download(fileName: "\(reader.assembly.name).log") { write in
            try await reader.read(follow: false, since: call[Self.since]) { news in
                if case .notice(let text) = news { try await write(Array("-- \(text)\n".utf8)) }
                guard case .lines(let batch) = news else { return }
                let lines = await self.lines(of: batch, reader, call).map {
                    "\($0.time) \($0.instance) \($0.node) \($0.stream) \($0.text)\n"
                }
                if !lines.isEmpty { try await write(Array(lines.joined().utf8)) }
            }
        }
    }
}

import EtcdClient
import Feedback
import FeedbackClient
import Foundation
import LaunchModel
import Operations

/// Feedback of the past, from the agents or from a file.
struct Recording {
    /// One frame as `megam top -o json` prints it, on a line of its own.
    struct Line: Record {
        struct Run: Record {
            var token: Int64
            var startedAt: Timestamp
            var metrics: [String: Double]
        }
        var node: String
        var time: Timestamp
        var spanMilliseconds: Int64
        /// The node's own figures.
        var metrics: [String: Double]?
        var instances: [String: Run]
    }

    private static let mostFileBytes = 256 << 20

    /// By node, oldest first.
    private(set) var frames: [String: [Frame]] = [:]
    /// A sentence for each agent that could not be asked.
    private(set) var gaps: [String] = []

    /// Asks the agents of all live nodes, because any of them may have run an instance in the past.
    init(in session: Session, lastMilliseconds: Int64, subjects: Set<String>, metrics: Set<String> = []) async throws {
        let nodes = try await session.store.inventory([.prefix(Keys.nodes)]).nodes
        var alive: Set<String> = []
        var options = GetOptions()
        options.keysOnly = true
        for kv in try await session.client.get(.prefix(Keys.agents), options: options).kvs {
            if case .alive(let node) = ParsedKey(key: kv.key) { alive.insert(node) }
        }
        await withTaskGroup(of: Answer.self) { group in
            for (index, (node, record)) in nodes.filter({ alive.contains($0.key) }).enumerated() {
                if index >= 64, let answer = await group.next() { add(answer) }
                let client = FeedbackClient(address: record.value.agentAddress, subjects: subjects, metrics: metrics)
                group.addTask {
                    var answer = Answer(node: node)
                    do {
                        try await client.read(lastMilliseconds: lastMilliseconds, follow: false) { frame in
                            // An empty frame matters only as the end of the runs before it.
                            if frame.samples.isEmpty, answer.frames.last?.samples.isEmpty != false { return }
                            answer.frames.append(frame)
                        }
                    } catch { answer.gap = "the agent of \(node) gives no feedback: \(error)" }
                    return answer
                }
            }
            for await answer in group { add(answer) }
        }
        gaps.sort()
    }

    private struct Answer {
        var node: String
        var frames: [Frame] = []
        var gap: String?
    }

    private mutating func add(_ answer: Answer) {
        frames[answer.node] = answer.frames
        if let gap = answer.gap { gaps.append(gap) }
    }

    /// Reads the output of `megam top -o json`.
    init(file: String) throws {
        let bytes = try TemplateSource.contents(of: file, limit: Self.mostFileBytes)
        guard bytes.count <= Self.mostFileBytes else {
            throw CommandFailure(.usage, "\(file) is larger than 256 MiB; save a shorter time, or one component")
        }
        let texts = bytes.split(separator: UInt8(ascii: "\n"), omittingEmptySubsequences: false)
        for (number, text) in zip(1..., texts) where text.contains(where: { $0 > UInt8(ascii: " ") }) {
            do throws(RecordError) {
                let line = try Line(json: Array(text))
                frames[line.node, default: []].append(try line.frame())
            } catch {
                throw CommandFailure(
                    .usage, "\(file):\(number): \(error); save feedback by `megam top --since 12h -o json`")
            }
        }
    }

    /// Fails the command if an agent could not be asked.
    func requireWhole() throws {
        if !gaps.isEmpty { throw CommandFailure(.failed, "this is incomplete: \(gaps.joined(separator: "; "))") }
    }
}

extension Recording.Line {
    init(_ frame: Frame, of node: String) {
        self.init(
            node: node, time: Timestamp(milliseconds: frame.time), spanMilliseconds: frame.spanMilliseconds,
            metrics: frame.samples[Sample.node]?.metrics,
            instances: frame.samples.filter { $0.key != Sample.node }.mapValues {
                Run(token: $0.token, startedAt: Timestamp(milliseconds: $0.startedAt), metrics: $0.metrics)
            })
    }

    fileprivate func frame() throws(RecordError) -> Frame {
        let times = [time.milliseconds, spanMilliseconds] + instances.values.map(\.startedAt.milliseconds)
        guard times.allSatisfy(Frame.soundTimes.contains) else { throw RecordError("a time or span is out of range") }
        return Frame(
            time: time.milliseconds, spanMilliseconds: spanMilliseconds,
            samples: instances.mapValues { Sample(token: $0.token, startedAt: $0.startedAt.milliseconds, $0.metrics) })
    }
}

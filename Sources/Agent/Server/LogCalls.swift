import AgentAPI
import Dispatch
import FairShares
import Foundation
import GRPC
import LaunchModel
import LocalNode
import Logging
import NIOCore
import Synchronization
import Waiting

/// Serves the log calls of all event loops and limits their number.
final class LogCalls: Sendable {
    /// The most concurrent calls for one organisation. Further calls are refused.
    static let mostCalls = 64
    /// Bytes that may wait for a slow client before no more is read for it.
    static let mostBufferedBytes = 1 << 20
    /// How often a followed log is polled.
    static let lookInterval: Duration = .milliseconds(200)
    /// The size limit of an answer over plain HTTP.
    static let mostHTTPBytes = 8 << 20

    private struct State {
        var nextID = 0
        var tasks: [Int: Task<Void, Never>] = [:]
        var isClosed = false
    }

    private let context: NodeContext
    private let shares = Shares(each: LogCalls.mostCalls, assured: 4)
    private let data: DataDirectory
    private let logger: Logger
    /// Files are read here, one read at a time.
    private let queue = DispatchQueue(label: "agent.logs")
    private let state = Mutex(State())

    init(_ context: NodeContext) {
        self.context = context
        data = context.data
        logger = context.logger
    }

    /// Runs `body` as one of the bounded number of calls; nil if the instance's organisation has too many.
    func begin(for instance: InstanceID?, _ body: @escaping @Sendable () async -> Void) -> Task<Void, Never>? {
        guard let slot = shares.take(for: instance.map(context.shareholder) ?? "") else { return nil }
        return state.withLock { state in
            guard !state.isClosed else { return nil }
            state.nextID += 1
            let id = state.nextID
            let task = Task {
                await body()
                slot.hold()
                self.state.withLock { _ = $0.tasks.removeValue(forKey: id) }
            }
            state.tasks[id] = task
            return task
        }
    }

    func close() {
        let tasks = state.withLock { state in
            state.isClosed = true
            return Array(state.tasks.values)
        }
        for task in tasks { task.cancel() }
    }

    /// Answers one call to its end.
    func answer(_ call: RPCCall, _ request: Megam_LogsRequest) async {
        let (code, message): (GRPCStatus.Code, String)
        do { (code, message) = try await stream(call, request) } catch is CancellationError {
            (code, message) = (.unavailable, "the agent stops; ask again")
        } catch {
            logger.warning("cannot read a log", metadata: ["instance": "\(request.instance)", "error": "\(error)"])
            (code, message) = (.internal, "\(error)")
        }
        call.eventLoop.execute { call.finish(code: code, message: message) }
    }

    private func stream(_ call: RPCCall, _ request: Megam_LogsRequest) async throws -> (GRPCStatus.Code, String) {
        guard let instance = InstanceID(request.instance) else {
            return (.invalidArgument, "\"\(request.instance)\" is no instance: write ASSEMBLY.COMPONENT.INDEX")
        }
        let log = InstanceLog(data: data, instance: instance)
        let notFound = (GRPCStatus.Code.notFound, "no run of \(instance) is on this node")
        var cursor: InstanceLog.Cursor
        if request.cursor.isEmpty {
            guard let start = try await queue.result(of: { try log.start(tail: request.tail) }) else { return notFound }
            cursor = start
        } else {
            guard let given = InstanceLog.Cursor(bytes: Array(request.cursor)) else {
                return (.invalidArgument, "the cursor is none that an agent gave")
            }
            cursor = given
        }
        var isFirst = true
        var unfinished = UnfinishedLines()
        while true {
            try Task.checkCancellation()
            guard let step = try await queue.result(of: { [cursor] in try log.read(from: cursor) }) else {
                return isFirst ? notFound : (.ok, "")
            }
            isFirst = false
            cursor = step.cursor
            // A client resumes within a response by the times of its lines, so an unfinished line must come alone.
            let previews = request.unfinished ? unfinished.news(among: step.unfinished) : []
            for lines in [step.lines] + previews.map({ [$0] }) where !lines.isEmpty {
                var response = Megam_LogsResponse()
                response.lines = lines
                response.cursor = Data(cursor.bytes)
                guard try await send(try response.serializedBytes(), on: call) else { return (.cancelled, "") }
            }
            guard step.isAtEnd else { continue }
            // An instance that is only kept writes no more lines, so stop following it.
            guard request.follow, try await !queue.result(of: { [data] in data.isKept(instance) }) else {
                return (.ok, "")
            }
            try await Task.sleep(for: Self.lookInterval)
        }
    }

    /// Returns when the client has taken most of what was sent; false if it is gone.
    private func send(_ message: [UInt8], on call: RPCCall) async throws -> Bool {
        var (isOpen, waiting) = try await call.eventLoop.submit {
            call.send { $0.writeBytes(message) }
            return (call.isOpen, call.bufferedBytes)
        }.get()
        guard isOpen, waiting > Self.mostBufferedBytes else { return isOpen }
        try await poll(every: .milliseconds(20), pausingFirst: true) {
            (isOpen, waiting) = try await call.eventLoop.submit { (call.isOpen, call.bufferedBytes) }.get()
            return !isOpen || waiting <= Self.mostBufferedBytes
        }
        return isOpen
    }

    /// Answers `/logs/INSTANCE?tail=N`.
    func answer(_ exchange: HTTPExchange, _ instance: InstanceID, tail: Int64) async {
        var body = ByteBuffer()
        var status = 200
        let log = InstanceLog(data: data, instance: instance)
        do {
            if var cursor = try await queue.result(of: { try log.start(tail: tail) }) {
                while body.readableBytes < Self.mostHTTPBytes,
                    let step = try await queue.result(of: { [cursor] in try log.read(from: cursor) })
                {
                    for line in step.lines {
                        body.writeBytes((line.stream == .agent ? "# " : "").utf8 + line.text + [10])
                    }
                    cursor = step.cursor
                    if step.isAtEnd { break }
                    if body.readableBytes >= Self.mostHTTPBytes {
                        body.writeString(
                            "# more follows than one answer has; ask for fewer lines (?tail=N) or use megam logs\n")
                    }
                }
            } else {
                status = 404
                body.writeString("no run of \(instance) is on this node\n")
            }
        } catch {
            status = 500
            body = ByteBuffer(string: "\(error)\n")
        }
        exchange.eventLoop.execute { [body, status] in
            exchange.respond(
                status: status, headers: [("content-type", "text/plain; charset=utf-8")], body: body)
        }
    }
}

/// Receives the calls of one event loop.
final class LogService: RPCLoopService {
    private let calls: LogCalls
    private var tasks: [RPCCall: Task<Void, Never>] = [:]

    init(_ calls: LogCalls) { self.calls = calls }

    func handle(_ batch: [RPCEvent]) {
        for event in batch {
            switch event {
            case .message(let call, let bytes): begin(call, bytes)
            case .requestEnd: break
            case .cancelled(let call): tasks.removeValue(forKey: call)?.cancel()
            }
        }
        tasks = tasks.filter { $0.key.isOpen }
    }

    private func begin(_ call: RPCCall, _ bytes: ByteBuffer) {
        guard let request = try? Megam_LogsRequest(serializedBytes: Array(bytes.readableBytesView)) else {
            return call.finish(code: .invalidArgument, message: "the request cannot be decoded")
        }
        let instance = InstanceID(request.instance)
        guard let task = calls.begin(for: instance, { [calls] in await calls.answer(call, request) }) else {
            return call.finish(code: .resourceExhausted, message: "too many calls for logs at a time; ask again later")
        }
        tasks[call] = task
    }

    func handleHTTP(_ request: HTTPExchange) {
        func answer(_ status: Int, _ text: String, _ type: String = "text/plain") {
            request.respond(status: status, headers: [("content-type", type)], body: ByteBuffer(string: text))
        }
        guard request.method == "GET" else { return answer(405, "only GET\n") }
        let parts = request.uri.split(separator: "?", maxSplits: 1)
        if parts.first == "/health" { return answer(200, #"{"health":"true"}"# + "\n", "application/json") }
        guard let path = parts.first, path.hasPrefix("/logs/"), let instance = InstanceID(path.dropFirst(6)) else {
            return answer(404, "there are /health, /metrics and /logs/ASSEMBLY.COMPONENT.INDEX?tail=LINES\n")
        }
        let tail = parts.dropFirst().first?.split(separator: "&").first { $0.hasPrefix("tail=") }?.dropFirst(5)
        guard let count = tail.map({ Int64($0) }) ?? 1_000, count >= 0 else {
            return answer(400, "tail must be a number of lines, or 0 for all\n")
        }
        let task = calls.begin(for: instance) { [calls] in await calls.answer(request, instance, tail: count) }
        if task == nil { answer(503, "too many calls for logs at a time\n") }
    }
}

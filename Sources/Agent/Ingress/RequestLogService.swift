import GRPC
import IngressCore
import LaunchModel
import NIOCore
import Synchronization

/// Answers with the logged requests of a launch. The gateway has checked that its caller may see them.
final class RequestLogService: RPCLoopService {
    /// The controller writes the logs, and the service of each event loop reads them.
    final class Logs: Sendable {
        let value = Mutex(RequestLogs())
    }

    private let logs: Logs

    init(_ logs: Logs) { self.logs = logs }

    func handle(_ batch: [RPCEvent]) {
        for case .message(let call, let bytes) in batch {
            guard let query = try? RequestLog.Query(json: Array(buffer: bytes)) else {
                call.finish(code: .invalidArgument, message: "the request names no launch")
                continue
            }
            let json = RequestLog(requests: logs.value.withLock { $0[query] }).json
            call.respond { $0.writeBytes(json) }
        }
    }

    func handleHTTP(_ request: HTTPExchange) { request.respond(status: 404) }
}

import GRPC
import LaunchModel
import NIOCore

/// Tests a node's network paths on request. The gateway has checked that its caller may see them.
final class CheckService: RPCLoopService {
    private let ways: NetworkProbes

    init(_ paths: NetworkProbes) { self.ways = paths }

    func handle(_ batch: [RPCEvent]) {
        for case .message(let call, let bytes) in batch {
            guard let query = try? NodeCheck.Query(json: Array(buffer: bytes)) else {
                call.finish(code: .invalidArgument, message: "the request is no query for a check")
                continue
            }
            let answer = call.eventLoop.makeFutureWithTask { [ways] in await ways.check(query)?.json }
            answer.assumeIsolated().whenSuccess { json in
                guard let json else {
                    return call.finish(code: .resourceExhausted, message: "the agent is busy")
                }
                call.respond { $0.writeBytes(json) }
            }
        }
    }

    func handleHTTP(_ request: HTTPExchange) { request.respond(status: 404) }
}

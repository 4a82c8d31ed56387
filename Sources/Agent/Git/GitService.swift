import GRPC
import LaunchModel
import NIOCore

/// Answers each ``GitCall`` of one event loop. The work ends when its caller has gone.
final class GitService: RPCLoopService {
    private let git: NodeGit
    private var tasks: [RPCCall: Task<[UInt8], any Error>] = [:]

    init(_ git: NodeGit) { self.git = git }

    func handle(_ batch: [RPCEvent]) {
        for event in batch {
            switch event {
            case .message(let call, let bytes): start(call, Array(buffer: bytes))
            case .cancelled(let call): tasks[call]?.cancel()
            case .requestEnd: break
            }
        }
    }

    func handleHTTP(_ request: HTTPExchange) { request.respond(status: 404) }

    private func start(_ call: RPCCall, _ bytes: [UInt8]) {
        guard let request = try? GitCall(json: bytes), Names.complaint(about: request.organisation) == nil else {
            return call.finish(code: .invalidArgument, message: "this gulpd does not know the call; upgrade it")
        }
        let task = Task<[UInt8], any Error> { [git] in try await git.answer(request) }
        tasks[call] = task
        let answer = call.eventLoop.makeFutureWithTask { try await task.value }
        answer.assumeIsolated().whenComplete { result in
            self.tasks[call] = nil
            switch result {
            case .success(let message): call.respond { $0.writeBytes(message) }
            case .failure(let error): call.finish(code: .failedPrecondition, message: "\(error)")
            }
        }
    }
}

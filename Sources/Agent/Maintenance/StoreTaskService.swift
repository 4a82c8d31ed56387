import EtcdClient
import GRPC
import LaunchModel
import LocalNode
import NIOCore
import Trust

/// Runs the `gulpctl` of a ``StoreTask`` with this machine's credentials. The gateway has checked that an admin asks.
final class StoreTaskService: RPCLoopService {
    private let context: NodeContext

    init(_ context: NodeContext) { self.context = context }

    func handle(_ batch: [RPCEvent]) {
        for case .message(let call, let bytes) in batch {
            guard let task = try? StoreTask(json: Array(buffer: bytes)) else {
                call.finish(code: .invalidArgument, message: "this gulpd does not know the task; upgrade it")
                continue
            }
            let answer = call.eventLoop.makeFutureWithTask { [context] in try await Self.run(task, context.client) }
            answer.assumeIsolated().whenComplete { result in
                switch result {
                case .success(let answer): call.respond { $0.writeBytes(answer.json) }
                case .failure(let error): call.finish(code: .failedPrecondition, message: "\(error)")
                }
            }
        }
    }

    func handleHTTP(_ request: HTTPExchange) { request.respond(status: 404) }

    private static func run(_ task: StoreTask, _ client: EtcdClient) async throws -> StoreTask.Answer {
        var output: [UInt8] = []
        for words in try await commands(of: task, client) {
            output += try await Tool(words: ["gulpctl"] + words, timeout: .seconds(240)).run()
        }
        var answer = StoreTask.Answer(output: String(decoding: output, as: UTF8.self))
        answer.authority = try await client.trustState()?.trusted.pem
        return answer
    }

    private static func commands(of task: StoreTask, _ client: EtcdClient) async throws -> [[String]] {
        switch task {
        case .workerURL, .voterURL:
            return [["join-url", task == .workerURL ? "worker" : "voter", "--new", "--once", "--expire", "24h"]]
        case .briefWorkerURL, .briefVoterURL:
            let role: String = task == .briefWorkerURL ? "worker" : "voter"
            return [["join-url", role, "--new", "--once", "--expire", "\(StoreTask.briefSeconds / 3_600)h"]]
        case .threeVoters: return [["member", "voters", "3"]]
        case .fiveVoters: return [["member", "voters", "5"]]
        case .rotateAuthority: return [["authority", "rotate"]]
        case .rotateSealingKey: return [["sealing-key", "rotate"]]
        case .reclaim:
            let revision = try await client.get(.key(Keys.cluster)).header.revision
            let isCompacted = await isCompacted(before: revision, client)
            let patience = "--command-timeout=200s"
            let compaction = isCompacted ? [] : [["compaction", "--physical", "\(revision)", patience]]
            return compaction + [["defrag", "--cluster", patience], ["alarm", "disarm"]]
        }
    }

    /// A second compaction at one revision is an error.
    private static func isCompacted(before revision: Int64, _ client: EtcdClient) async -> Bool {
        var options = GetOptions()
        options.revision = revision - 1
        do { _ = try await client.get(.key(Keys.cluster), options: options) } catch {
            return (error as? EtcdError)?.reason == .compacted
        }
        return false
    }
}

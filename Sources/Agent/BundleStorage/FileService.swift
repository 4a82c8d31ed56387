import AgentAPI
import AgentClient
import Certificates
import GRPC
import LocalNode
import NIOCore
import SwiftProtobuf
import TLS

/// Answers the calls of `files.proto` on one event loop.
final class FileService: RPCLoopService {
    /// Each call holds a chunk in memory.
    private static let mostCalls = 64

    private let context: NodeContext
    private let storage: BundleStore
    private let fetcher: BundleFetcher
    private let firstMethod: Int
    private var openCalls = 0

    init(_ context: NodeContext, storage: BundleStore, fetcher: BundleFetcher, firstMethod: Int) {
        self.context = context
        self.storage = storage
        self.fetcher = fetcher
        self.firstMethod = firstMethod
    }

    func handle(_ batch: [RPCEvent]) {
        for case .message(let call, let bytes) in batch {
            guard openCalls < Self.mostCalls else {
                call.finish(code: .resourceExhausted, message: "it is busy with other transfers")
                continue
            }
            openCalls += 1
            let method = BundleTransfer.Method.allCases[call.method - firstMethod]
            let isOffer = method == .keep && call.clientIdentity?.holder?.machine?.role == .worker
            let answer = call.eventLoop.makeFutureWithTask { [context, storage, fetcher] () -> [UInt8] in
                if isOffer {
                    return try await Self.answer(offer: Array(buffer: bytes), context, storage, fetcher)
                        .serializedBytes()
                }
                return try await Self.answer(method, Array(buffer: bytes), storage, fetcher).serializedBytes()
            }
            answer.assumeIsolated().whenComplete { result in
                self.openCalls -= 1
                switch result {
                case .success(let message): call.respond { $0.writeBytes(message) }
                case .failure(let error as RPCError): call.finish(code: error.code, message: error.message)
                case .failure(let error): call.finish(code: .failedPrecondition, message: "\(error)")
                }
            }
        }
    }

    func handleHTTP(_ request: HTTPExchange) { request.respond(status: 404) }

    /// Fetches only those of a worker's bundles that a revision names, so that a worker cannot fill this disk. The answer
    /// names them as coming, and the worker keeps them meanwhile.
    private static func answer(offer: [UInt8], _ context: NodeContext, _ storage: BundleStore, _ fetcher: BundleFetcher)
        async throws -> Megam_Digests
    {
        let sizes = try await blocking { try storage.takeStock() }
        let offered = try Megam_Digests(serializedBytes: offer).digests.filter(BundleStore.isDigest)
        let lacking = Set(offered.filter { sizes[$0, default: 0] == 0 })
        guard !lacking.isEmpty else { return Megam_Digests() }
        guard context.configuration.holdsCopies, let cluster = try context.data.readCluster()?.id,
            let used = try await UseSurvey(client: context.client, cluster: cluster).used(
                among: lacking, fetchingListsBy: fetcher)
        else { throw RPCError(.failedPrecondition, "it keeps no copies for this cluster") }
        await fetcher.wish(for: Array(used))
        return .with { $0.coming = Array(used) }
    }

    private static func answer(
        _ method: BundleTransfer.Method, _ request: [UInt8], _ storage: BundleStore, _ fetcher: BundleFetcher
    ) async throws -> any Message {
        var answer = Megam_Digests()
        switch method {
        case .read:
            let chunk = try Megam_FileChunk(serializedBytes: request)
            return try await blocking { try storage.read(chunk.digest, at: Int(chunk.offset)) }
        case .write:
            let chunk = try Megam_FileChunk(serializedBytes: request)
            answer.digests = try await blocking {
                try storage.write(chunk) != nil && storage.promise(chunk.digest) ? [chunk.digest] : []
            }
        case .verify:
            let digests = Set(try Megam_Digests(serializedBytes: request).digests)
            answer.digests = try await blocking { try Array(storage.promiseIntact(among: digests)) }
        case .keep:
            let digests = try Megam_Digests(serializedBytes: request).digests.filter(BundleStore.isDigest)
            let sizes = try await blocking { try storage.takeStock() }
            answer.digests = digests.filter { sizes[$0, default: 0] > 0 }
            answer.coming = await fetcher.wish(for: digests.filter { sizes[$0, default: 0] == 0 })
        }
        return answer
    }
}

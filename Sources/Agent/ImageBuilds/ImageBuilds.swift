import Bundles
import Containers
import Dispatch
import FairShares
import GRPC
import LaunchModel
import LocalNode
import NIOCore
import Waiting

/// # ImageBuilds: the agent's service that builds images, and loads those that another node has built
///
/// ```
///   megam, gateway ── BuildOrder ──▶ BuildQueue ──▶ ImageBuilder: BuildKit or engine ─▶ ImageSender ─▶ three holders
///                                                                                                          │
///   a run that lacks its image ◀── engine ◀── ImageLoader ◀────────────────────────────────────────────────┘
/// ```
///
/// The context and the saved image travel as bundles. So a built image has three copies, stays as long as a revision names
/// it, and reaches a worker only for the worker's own instances. Each large layer is a bundle of its own, which
/// releases share. ``ImageCollector`` deletes the images that nothing needs any more.
package struct ImageBuilds: AgentService, Preflighting {
    private let queue: BuildQueue
    private let loader: ImageLoader
    private let collector: ImageCollector
    private let builders: Builders

    /// Returns nil if the node has no container engine.
    package init?(_ context: NodeContext, files: NodeFiles, isolatedEngine: IsolatedEngine?) {
        guard let engine = context.configuration.containerEngine.flatMap({ ContainerEngine($0) }) else { return nil }
        collector = ImageCollector(context, engine: engine)
        loader = ImageLoader(engine: engine, files: files, own: OwnImages(in: context.data))
        builders = Builders(context, engine: engine)
        let builder = ImageBuilder(
            context, engine: engine, isolatedEngine: isolatedEngine, files: files, collector: collector, loader: loader,
            builders: builders)
        queue = BuildQueue(build: builder.build)
    }

    package func run() async { await collector.run(tidying: builders) }

    package func prepare(_ run: inout PreparedRun, progress: @escaping PreparedRun.Progress) async throws {
        try await loader.provide(run.component.container, progress: progress)
    }

    package func preflight(_ component: ComponentSpecification, progress: @escaping PreparedRun.Progress)
        async throws(Preflight.Failure)
    {
        do { try await loader.provide(component.container, progress: progress) } catch {
            throw Preflight.Failure(.image, component.container?.imageAndBuild ?? "", detail: "\(error)")
        }
    }

    package var methods: [RPCMethod] { [RPCMethod(path: BuildOrder.method)] }

    package func makeService(firstMethod: Int) -> (any RPCLoopService)? { Service(queue) }

    private final class Service: RPCLoopService {
        private let queue: BuildQueue
        private let calls = Shares(each: 64, assured: 4)

        init(_ queue: BuildQueue) { self.queue = queue }

        func handle(_ batch: [RPCEvent]) {
            for case .message(let call, let bytes) in batch {
                guard let order = try? BuildOrder(json: Array(buffer: bytes)), order.isSound else {
                    call.finish(code: .invalidArgument, message: "the request is no order for a build")
                    continue
                }
                guard let slot = calls.take(for: order.shareholder) else {
                    call.finish(code: .resourceExhausted, message: "it is busy with other builds")
                    continue
                }
                let answer = call.eventLoop.makeFutureWithTask { [queue] in await queue.answer(order).json }
                answer.assumeIsolated().whenSuccess { json in
                    slot.hold()
                    call.respond { $0.writeBytes(json) }
                }
            }
        }

        func handleHTTP(_ request: HTTPExchange) { request.respond(status: 404) }
    }
}

extension TarStream {
    /// Reads files one after the other.
    init(_ files: [OpenFile]) throws {
        var rest = try files.map { (file: $0, unread: 0..<Int(try $0.status().st_size)) }[...]
        self.init(bytes: rest.reduce(0) { $0 + $1.unread.count }) {
            rest = rest.drop { $0.unread.isEmpty }
            guard let (file, unread) = rest.first else { return [] }
            rest[rest.startIndex].unread = unread.dropFirst(OpenFile.chunkBytes)
            return try await DispatchQueue.global().result { try file.read(unread.prefix(OpenFile.chunkBytes)) }
        }
    }
}

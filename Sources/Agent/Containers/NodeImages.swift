import FairShares
import GRPC
import LaunchModel
import LocalNode
import NIOCore

/// The agent's service that deals with images apart from any run. It tells `megam` and gateways which build a tag names, and
/// pulls an image while the run that is to be replaced still serves.
package struct NodeImages: AgentService {
    private let resolver: ImageResolver
    private let isolatedEngine: IsolatedEngine?

    /// Returns nil if the node has no container engine.
    package init?(_ context: NodeContext, isolatedEngine: IsolatedEngine?) {
        guard let engine = context.configuration.containerEngine.flatMap({ ContainerEngine($0) }) else { return nil }
        resolver = ImageResolver(context: context, engine: engine)
        self.isolatedEngine = isolatedEngine
    }

    /// Pulls the image of the order's component, for its organisation.
    package func preflight(_ order: Preflight, progress: @escaping PreparedRun.Progress)
        async throws(Preflight.Failure)
    {
        guard let container = order.component.container else { return }
        let images = PrivateImages(in: resolver.context.data, for: order.organisation)
        let reach = Reach.transfer(Confinement(of: .image, granted: order.permissions ?? []))
        let isolatedEngine = reach.allows(.metadata) ? nil : isolatedEngine
        let pull = ImagePull(on: resolver.engine, images, login: order.registryLogin, isolatedEngine: isolatedEngine)
        do { try await pull.perform(container, asking: resolver, progress: progress) } catch {
            throw Preflight.Failure(.image, container.image, detail: "\(error)")
        }
    }

    package var methods: [RPCMethod] { [RPCMethod(path: ImageLookup.method)] }

    package func makeService(firstMethod: Int) -> (any RPCLoopService)? { Service(resolver) }

    private final class Service: RPCLoopService {
        /// Each call may hold a connection to a registry.
        private let calls = Shares(each: 64, assured: 4)
        private let resolver: ImageResolver

        init(_ resolver: ImageResolver) { self.resolver = resolver }

        func handle(_ batch: [RPCEvent]) {
            for case .message(let call, let bytes) in batch {
                guard let lookup = try? ImageLookup(json: Array(buffer: bytes)), Self.isImage(lookup.image) else {
                    call.finish(code: .invalidArgument, message: "the request names no image")
                    continue
                }
                guard let slot = calls.take(for: lookup.organisation ?? Ownership.standard) else {
                    call.finish(code: .resourceExhausted, message: "it is busy with other look-ups")
                    continue
                }
                let answer = call.eventLoop.makeFutureWithTask { [resolver] in await resolver.answer(lookup).json }
                answer.assumeIsolated().whenSuccess { json in
                    slot.hold()
                    call.respond { $0.writeBytes(json) }
                }
            }
        }

        func handleHTTP(_ request: HTTPExchange) { request.respond(status: 404) }

        /// The name becomes a part of URLs and paths, so it must pass the check of a specification.
        private static func isImage(_ name: String) -> Bool {
            var component = ComponentSpecification(name: "any", kind: .container, command: "")
            component.container = ContainerSpecification(image: name)
            return component.complaint == nil
        }
    }
}

import AgentClient
import Bundles
import Certificates
import GRPC
import LaunchModel
import LocalNode
import Trust

/// # NodeFiles: the agent's service that brings files to components
///
/// ```
///   megam, peers ──▶ FileService ──▶ BundleStore ◀── BundleFetcher ──▶ peers
///                                      │    ▲
///              a run's directory ◀─────┘    └── BundleReplication: restores copies, and drops unused bundles
/// ```
///
/// A bundle is checked against its digest when it arrives, and again before it is unpacked. This service writes nothing to
/// the store and watches nothing; on a node without bundles it reads nothing either.
package struct NodeFiles: AgentService, Preflighting {
    private let context: NodeContext
    private let storage: BundleStore
    private let fetcher: BundleFetcher

    package init(_ context: NodeContext) {
        self.context = context
        storage = BundleStore(context.data, logger: context.logger)
        fetcher = BundleFetcher(context, storage: storage)
    }

    package func prepare(_ run: inout PreparedRun, progress: @escaping PreparedRun.Progress) async throws {
        guard let bundle = run.component.files else { return }
        run.files = run.work
        let installation = BundleInstallation(
            directory: run.work, notes: "\(context.data.folder(of: run.key.instance))/unpacked",
            owner: run.owner.map { ($0.uid, $0.gid) })
        if installation.has(bundle) { return }
        let packed = try await fetcher.obtain(bundle.digest) { progress("fetching its files") }
        try await blocking { try installation.install(packed) }
    }

    /// Fetches the bundle into the ``BundleStore``. It is unpacked later, because the old run still uses the directory.
    package func preflight(_ component: ComponentSpecification, progress: @escaping PreparedRun.Progress)
        async throws(Preflight.Failure)
    {
        guard let bundle = component.files else { return }
        do { _ = try await fetcher.obtain(bundle.digest) { progress("fetching its files") } } catch {
            throw Preflight.Failure(.files, bundle.digest, detail: "\(error)")
        }
    }

    /// Returns an intact copy of a bundle, from this node or from a peer.
    package func obtain(_ bundle: FileBundle) async throws -> PackedBundle { try await fetcher.obtain(bundle.digest) }

    /// Returns the context of a build. Of a large one, it fetches only the parts that this node lacks.
    func obtain(context bundle: FileBundle) async throws -> PackedContext {
        let storage = storage
        let packed = try await obtain(bundle)
        guard let parts = try await blocking({ try PartList(in: packed) })?.parts else {
            return try await blocking { try PackedContext(packed) }
        }
        let held = try await blocking { try storage.promiseIntact(among: Set(parts.map(\.digest))) }
        for part in parts where !held.contains(part.digest) {
            guard try await obtain(part).bundle == part else {
                throw BundleError("a part of the context has another size")
            }
        }
        return try await blocking {
            // The check empties a damaged copy, so the next build fetches it again.
            try PackedContext(
                parts: parts, open: { try storage.open($0.digest) }, onDamage: { _ = try? storage.verified($0.digest) })
        }
    }

    package func run() async {
        async let fetching: Void = fetcher.run()
        var upkeep = BundleReplication(context, storage: storage, fetcher: fetcher)
        await upkeep.run()
        await fetching
    }

    package var methods: [RPCMethod] { BundleTransfer.Method.allCases.map { RPCMethod(path: $0.rawValue) } }

    package func makeService(firstMethod: Int) -> (any RPCLoopService)? {
        FileService(context, storage: storage, fetcher: fetcher, firstMethod: firstMethod)
    }

    /// The names that the node's record must list among its features.
    package static func features(_ configuration: AgentConfiguration) -> [String] {
        [BundleTransfer.knowsParts] + (configuration.holdsCopies ? [] : [BundleTransfer.holdsNoCopies])
    }
}

extension AgentConfiguration {
    /// Whether the node keeps bundles for others. A worker of a secure cluster must not see other assemblies' files.
    var holdsCopies: Bool { trust.map { $0.machine.role == .voter || $0.stage < .encrypted } ?? true }
}

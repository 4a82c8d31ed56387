import AgentAPI
import AgentClient
import Bundles
import GRPC
import LocalNode
import Waiting

/// Gets bundles from peers: at once for a run, and in the background for copies that this node is to keep.
actor BundleFetcher {
    private static let mostWishes = 1_000

    private let context: NodeContext
    private let storage: BundleStore
    private let turns = KeyedLock<String>()
    private var wished: Set<String> = []
    private var failed: Set<String> = []
    private let wishes = AsyncStream<String>.makeStream()

    init(_ context: NodeContext, storage: BundleStore) {
        self.context = context
        self.storage = storage
    }

    /// Returns an intact copy. Instances that need the same bundle take turns, so it travels once.
    func obtain(_ digest: String, onFetch: @Sendable () -> Void = {}) async throws -> PackedBundle {
        try await turns.withLock([digest]) { () async throws -> PackedBundle in
            if let packed = try await blocking({ [storage] in try storage.verified(digest) }) { return packed }
            onFetch()
            return try await fetch(digest)
        }
    }

    /// Queues bundles for the background, and returns those that can be expected to arrive.
    @discardableResult
    func wish(for digests: [String]) -> [String] {
        for digest in digests where wished.count < Self.mostWishes && wished.insert(digest).inserted {
            wishes.continuation.yield(digest)
        }
        return digests.filter { !failed.contains($0) }
    }

    /// Fetches the queued bundles, one at a time, until the task is cancelled.
    func run() async {
        for await digest in wishes.stream where !Task.isCancelled {
            do {
                _ = try await obtain(digest)
                failed.remove(digest)
            } catch {
                if failed.count >= Self.mostWishes { failed.removeFirst() }
                if failed.insert(digest).inserted, !Task.isCancelled {
                    context.logger.warning("cannot restore a copy of packed files", metadata: ["error": "\(error)"])
                }
            }
            wished.remove(digest)
        }
    }

    private nonisolated func fetch(_ digest: String) async throws -> PackedBundle {
        let own = context.configuration.nodeName
        let client = context.client
        let known =
            try await context.configuration.holdsCopies ? Peer.all(in: client) : Peer.recordedHolders(in: client)
        let peers = known.ranked(for: digest).filter { $0.name != own }
        let first = peers.prefix(BundleTransfer.copies).filter(\.isHolder)
        var causes: [String: [String]] = [:]
        // The shuffle spreads the load of a large launch over the holders.
        for peer in first.shuffled() + peers.dropFirst(first.count) {
            do {
                return try await PeerConnection.open(to: peer, as: client) { try await download(digest, over: $0) }
            } catch {
                try Task.checkCancellation()
                causes["\(error)", default: []].append(peer.name)
            }
        }
        let told = causes.map { cause, nodes in
            "\(nodes.sorted().prefix(3).joined(separator: ", "))\(nodes.count > 3 ? " and others" : ""): \(cause)"
        }
        let why = told.isEmpty ? "no other node is up" : told.sorted().prefix(5).joined(separator: "; ")
        throw BundleError(
            "no node can give the files \(digest.prefix(12)) (\(why)); "
                + "bring back a node that has them, or send them again with megam update FILE")
    }

    private nonisolated func download(_ digest: String, over connection: PeerConnection) async throws -> PackedBundle {
        let upload = UInt64.random(in: 0 ... .max)
        var offset = 0
        while true {
            var chunk = try await connection.read(digest, at: offset)
            (chunk.digest, chunk.offset, chunk.upload) = (digest, Int64(offset), upload)
            offset += chunk.data.count
            do {
                if let packed = try await blocking({ [storage, chunk] in try storage.write(chunk) }) { return packed }
            } catch let error as RPCError {
                // The received bytes were refused. Ask the peer to verify its copy, so that it notices any damage and
                // repairs it.
                _ = try? await connection.verify(digest)
                throw error
            }
        }
    }
}

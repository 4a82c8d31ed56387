import AgentAPI
import AgentClient
import Controllers
import LaunchModel
import LocalNode
import Waiting

/// Sees to it that each bundle of this node has three intact copies while a revision names it, and none afterwards.
///
/// Every holder does this for its own bundles, so one surviving copy is enough and nobody has to lead. A worker of a secure
/// cluster is no holder, and keeps only the bundles of its own instances.
struct BundleReplication {
    /// How often all copies are read from the disk and offered again, although nothing seems to have changed.
    private static let scrubInterval = Duration.seconds(86_400)
    /// Up to this many peers, every round reads them all. Each further peer puts the next such read off by a second, or
    /// the store's work would grow with the square of the fleet.
    private static let smallFleet = 50

    private let context: NodeContext
    private let storage: BundleStore
    private let fetcher: BundleFetcher
    private var lastSurvey: ContinuousClock.Instant?
    private var isEmpty = false
    private var lastScrub = ContinuousClock.now
    private var peers: [Peer] = []
    /// The bundles that have all their copies among ``peers``.
    private var settled: Set<String> = []
    /// The peers that have those copies.
    private var keepers: Set<Peer> = []
    private var peersReadAt = ContinuousClock.now

    init(_ context: NodeContext, storage: BundleStore, fetcher: BundleFetcher) {
        self.context = context
        self.storage = storage
        self.fetcher = fetcher
    }

    /// Works until the task is cancelled.
    mutating func run() async {
        let retry = context.configuration.leaseTTL / 2
        let loop = context.controllers.loop(.bundles, retries: retry...(retry * 4))
        await loop.run(first: .after(pause)) {
            try await makeRound()
            return .after(pause)
        }
    }

    /// A node without bundles checks less often, because the sender of its first bundle has just made the other copies.
    private var pause: Duration { context.configuration.leaseTTL * (isEmpty ? 2 : 0.5) }

    private mutating func makeRound() async throws {
        let storage = storage
        let held = Set(try await blocking { try storage.takeStock() }.keys)
        isEmpty = held.isEmpty
        guard !isEmpty, let cluster = try context.data.readCluster()?.id else { return }
        let (start, grace) = (ContinuousClock.now, max(context.configuration.keep, .seconds(1)))
        let isSurveyDue = lastSurvey.map { start - $0 >= grace / 4 } ?? true
        let isScrubDue = start - lastScrub >= Self.scrubInterval
        if !isSurveyDue, !isScrubDue, try await areCopiesSafe(at: start) { return }
        let survey = UseSurvey(client: context.client, cluster: cluster)
        guard try await survey.ownRevision() != nil else { return }

        if isSurveyDue {
            let used =
                try await context.configuration.holdsCopies
                ? survey.used(among: held, fetchingListsBy: fetcher) : neededByWorker(among: held)
            guard let used else { return }
            try await blocking { try storage.dropUnused(among: held, used: used, start: start, grace: grace) }
            lastSurvey = start
        }
        if isScrubDue {
            (lastScrub, settled) = (start, [])
            for digest in held where !Task.isCancelled { _ = try await blocking { try storage.verified(digest) } }
        }

        guard context.configuration.holdsCopies else { return }
        let wanted = try await wantedBundles()
        await fetcher.wish(for: Array(wanted.filter { $0.value == 0 }.keys))
        let current = try await Peer.holders(in: context.client)
        peersReadAt = start
        if current != peers { (peers, settled, keepers) = (current, [], []) }
        settled.formIntersection(wanted.keys)
        await restoreCopies(of: wanted.filter { $0.value > 0 && !settled.contains($0.key) }.map(\.key))
    }

    /// Returns the sizes of the node's bundles, without the bundles that no revision names.
    private func wantedBundles() async throws -> [String: Int] {
        let (stock, unused) = try await blocking { [storage] in (try storage.takeStock(), storage.unused) }
        return stock.filter { !unused.contains($0.key) }
    }

    /// Returns true if no copy needs work, and finds that out without reading all peers.
    private func areCopiesSafe(at now: ContinuousClock.Instant) async throws -> Bool {
        guard context.configuration.holdsCopies else { return true }
        guard now - peersReadAt < .seconds(peers.count - Self.smallFleet),
            try await wantedBundles().allSatisfy({ $0.value > 0 && settled.contains($0.key) })
        else { return false }
        return try await Peer.areUnchanged(Array(keepers), in: context.client)
    }

    /// Returns the bundles of this worker's instances, and those that the cluster needs and a holder still lacks. A worker
    /// may have the last copy, such as after its cluster was secured. Returns nil if no holder answers.
    private func neededByWorker(among held: Set<String>) async throws -> Set<String>? {
        let own = try await BundleNeeds(of: context.configuration.nodeName, in: context.client).all()
        for peer in try await Peer.recordedHolders(in: context.client).ranked(for: context.configuration.nodeName) {
            let answer = try? await PeerConnection.open(to: peer, as: context.client) { try await $0.keep(Array(held)) }
            if let answer { return own.union(answer.coming) }
        }
        return nil
    }

    /// Walks down each bundle's ranking until three nodes have it or are fetching it.
    private mutating func restoreCopies(of digests: [String]) async {
        let rankings = digests.map { (digest: $0, peers: peers.ranked(for: $0)) }
        let needed = min(BundleTransfer.copies, peers.count)
        var (copies, coming) = ([String: Int](), [String: Int]())
        var unreachable: Set<Peer> = []
        for rank in peers.indices {
            let open = rankings.filter { copies[$0.digest, default: 0] + coming[$0.digest, default: 0] < needed }
            for (peer, asked) in Dictionary(grouping: open, by: { $0.peers[rank] })
            where !unreachable.contains(peer) && !Task.isCancelled {
                var answer = Megam_Digests.with { $0.digests = asked.map(\.digest) }
                if peer.name != context.configuration.nodeName {
                    do {
                        answer = try await PeerConnection.open(to: peer, as: context.client) {
                            try await $0.keep(answer.digests)
                        }
                    } catch {
                        unreachable.insert(peer)
                        continue
                    }
                }
                if !answer.digests.isEmpty { keepers.insert(peer) }
                for digest in answer.digests { copies[digest, default: 0] += 1 }
                for digest in answer.coming { coming[digest, default: 0] += 1 }
            }
        }
        settled.formUnion(digests.filter { copies[$0, default: 0] >= needed })
    }
}

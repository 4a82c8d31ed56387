import AgentAPI
import Bundles
import EtcdClient
import Foundation
import LaunchRecords

/// Puts bundles on the disks of several agents. Upload the bundles before writing the revision that names them.
public struct BundleUpload: Sendable {
    /// The most bundles that are under way at once.
    private static let width = 4
    static let tooOldForParts = BundleError("a node is too old for a large context; upgrade it, and try again")

    private let client: EtcdClient

    public init(_ client: EtcdClient) { self.client = client }

    /// Sends each bundle to three agents, unless they have an intact copy. Another agent stands in for one that fails.
    ///
    /// - Returns: warnings about bundles with fewer copies than the cluster could hold.
    /// - Throws: `BundleError` if no agent took a bundle, or `EtcdError`.
    public func send(_ bundles: [PackedBundle]) async throws -> [String] {
        guard !bundles.isEmpty else { return [] }
        let peers = try await Peer.holders(in: client)
        var seen: Set<FileBundle> = []
        let parts = bundles.flatMap(\.parts).filter { seen.insert($0.bundle).inserted }
        var warnings: Set<String> = []
        if !parts.isEmpty {
            guard peers.allSatisfy(\.knowsParts) else { throw Self.tooOldForParts }
            let (kept, answering) = await survey(parts.map(\.bundle.digest), on: peers)
            let lacking = parts.filter { !kept.contains($0.bundle.digest) }
            warnings = try await send(lacking, to: answering.isEmpty ? peers : answering) { try $0.open() }
        }
        let whole = bundles.filter { seen.insert($0.bundle).inserted }
        return try await warnings.union(send(whole, to: peers) { $0 }).sorted()
    }

    /// Whether a build context may be sent in parts, which needs all holders to know parts. An older agent would delete them
    /// as unused, because a revision names only their `PartList`.
    package func takesParts() async throws -> Bool {
        try await Peer.recordedHolders(in: client).allSatisfy(\.knowsParts)
    }

    /// Returns the digests that need no upload, because every agent that ``send(_:)`` would choose has an intact copy. After
    /// this question, the agents keep those copies for as long as they keep a new upload.
    package func kept(among digests: [String]) async throws -> Set<String> {
        guard !digests.isEmpty else { return [] }
        return await survey(digests, on: try await Peer.holders(in: client)).kept
    }

    /// Asks each agent once about all its bundles. If one does not answer, the next in each ranking stands in for it.
    private func survey(_ digests: [String], on peers: [Peer]) async -> (kept: Set<String>, answering: [Peer]) {
        var asked: [Peer: [String]] = [:]
        for digest in digests {
            for peer in peers.ranked(for: digest).prefix(BundleTransfer.copies) {
                asked[peer, default: []].append(digest)
            }
        }
        let intact = await withTaskGroup(of: (Peer, [String]?).self, returning: [Peer: [String]].self) {
            [client] group in
            for (peer, own) in asked {
                group.addTask {
                    let answer = try? await PeerConnection.open(to: peer, as: client) { try await $0.verify(own) }
                    return (peer, answer)
                }
            }
            var answers: [Peer: [String]] = [:]
            for await (peer, answer) in group { answers[peer] = answer }
            return answers
        }
        let answering = peers.filter { asked[$0] == nil || intact[$0] != nil }
        guard answering.count == peers.count else { return await survey(digests, on: answering) }
        var kept: Set<String> = peers.isEmpty ? [] : Set(digests)
        for (peer, own) in asked { kept.subtract(Set(own).subtracting(intact[peer] ?? [])) }
        return (kept, peers)
    }

    /// Packs and sends a few bundles at a time, and returns the warnings.
    private func send<Item: Sendable>(
        _ items: [Item], to peers: [Peer], packing: @escaping @Sendable (Item) throws -> PackedBundle
    ) async throws -> Set<String> {
        try await withThrowingTaskGroup(of: String?.self, returning: Set<String>.self) { group in
            var warnings: Set<String> = []
            for (index, item) in items.enumerated() {
                if index >= Self.width, let warning = try await group.next() ?? nil { warnings.insert(warning) }
                group.addTask {
                    let (copies, failures) = await spread(try packing(item), over: peers)
                    return try Self.warning(copies: copies, peers: peers.count, failures: failures)
                }
            }
            for try await case let warning? in group { warnings.insert(warning) }
            return warnings
        }
    }

    /// Judges the upload of a bundle: it throws without a copy, and warns of too few.
    static func warning(copies: Int, peers: Int, failures: [String]) throws -> String? {
        guard peers > 0 else {
            throw BundleError(
                "no node that can hold files is up; start or upgrade a gulpd with --agent (megam nodes), "
                    + "in a secure cluster one that has joined as a voter")
        }
        let causes = failures.sorted().prefix(5).joined(separator: "; ")
        guard copies > 0 else {
            throw BundleError("no node took the files (\(causes)); megam must reach an agent with free disk space")
        }
        return copies < min(BundleTransfer.copies, peers)
            ? "only \(copies) of \(peers) nodes took the files so far (\(causes))" : nil
    }

    private func spread(_ packed: PackedBundle, over peers: [Peer]) async -> (copies: Int, failures: [String]) {
        await withTaskGroup(of: String?.self) { group in
            var waiting = peers.ranked(for: packed.bundle.digest)[...]
            var (copies, running, failures) = (0, 0, [String]())
            while true {
                while copies + running < BundleTransfer.copies, let peer = waiting.popFirst() {
                    running += 1
                    group.addTask {
                        do { try await send(packed, to: peer) } catch { return "\(peer.name): \(error)" }
                        return nil
                    }
                }
                guard let failure = await group.next() else { return (copies, failures) }
                running -= 1
                if let failure { failures.append(failure) } else { copies += 1 }
            }
        }
    }

    private func send(_ packed: PackedBundle, to peer: Peer) async throws {
        try await PeerConnection.open(to: peer, as: client) { connection in
            if try await connection.verify(packed.bundle.digest) { return }
            var chunk = Megam_FileChunk()
            chunk.digest = packed.bundle.digest
            chunk.total = packed.bundle.bytes
            chunk.upload = .random(in: 0 ... .max)
            for start in stride(from: 0, to: Int(chunk.total), by: OpenFile.chunkBytes) {
                chunk.offset = Int64(start)
                chunk.data = Data(try packed.file.read(start..<min(Int(chunk.total), start + OpenFile.chunkBytes)))
                if try await connection.write(chunk).digests == [chunk.digest] { return }
            }
            throw BundleError("it did not confirm the upload")
        }
    }
}

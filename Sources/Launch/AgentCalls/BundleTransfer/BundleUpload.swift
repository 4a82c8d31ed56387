import AgentAPI
import Bundles
import EtcdClient
import Foundation
import LaunchRecords

/// Puts bundles on the disks of several agents. It comes before the revision that names them.
public struct BundleUpload: Sendable {
    private let client: EtcdClient

    public init(_ client: EtcdClient) { self.client = client }

    /// Sends each bundle to three agents, unless they have an intact copy. Another agent stands in for one that fails.
    ///
    /// - Returns: warnings about bundles with fewer copies than the cluster could hold.
    /// - Throws: `BundleError` if no agent took a bundle, or `EtcdError`.
    public func send(_ bundles: [PackedBundle]) async throws -> [String] {
        guard !bundles.isEmpty else { return [] }
        let peers = try await Peer.holders(in: client)
        var warnings: [String] = []
        var sent: Set<String> = []
        for packed in bundles where sent.insert(packed.bundle.digest).inserted {
            let (copies, failures) = await spread(packed, over: peers)
            if let warning = try Self.warning(copies: copies, peers: peers.count, failures: failures) {
                warnings.append(warning)
            }
        }
        return warnings
    }

    /// Whether the agents that ``send(_:)`` would choose all have an intact copy. They then keep it as they keep a new one.
    package func isKept(_ bundle: FileBundle) async throws -> Bool {
        let peers = try await Peer.holders(in: client).ranked(for: bundle.digest).prefix(BundleTransfer.copies)
        return await withTaskGroup(of: Bool?.self) { [client] group in
            for peer in peers {
                group.addTask {
                    try? await PeerConnection.open(to: peer, as: client) { try await $0.verify(bundle.digest) }
                }
            }
            return await group.reduce(!peers.isEmpty) { $0 && $1 == true }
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

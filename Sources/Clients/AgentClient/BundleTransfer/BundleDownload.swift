import AgentAPI
import Bundles
import EtcdClient
import LaunchRecords

/// Gets a bundle back from the agents, into a scratch file.
public struct BundleDownload: Sendable {
    private let client: EtcdClient

    public init(_ client: EtcdClient) { self.client = client }

    /// Asks one agent after the other, until one gives an intact copy.
    ///
    /// - Throws: `BundleError` if none does, or `EtcdError`.
    public func fetch(_ bundle: FileBundle) async throws -> PackedBundle {
        var failures: [String] = []
        for peer in try await Peer.all(in: client).ranked(for: bundle.digest) {
            do {
                return try await PeerConnection.open(to: peer, as: client) { try await download(bundle, over: $0) }
            } catch {
                try Task.checkCancellation()
                failures.append("\(peer.name): \(error)")
            }
        }
        let causes = failures.isEmpty ? "no node is up" : failures.prefix(5).joined(separator: "; ")
        throw BundleError("no node can give the files \(bundle.digest.prefix(12)) (\(causes))")
    }

    private func download(_ bundle: FileBundle, over connection: PeerConnection) async throws -> PackedBundle {
        let file = try OpenFile.scratch()
        var offset = 0
        while offset < bundle.bytes {
            let data = try await connection.read(bundle.digest, at: offset).data
            if data.isEmpty { break }
            try file.append(Array(data))
            offset += data.count
        }
        let packed = try PackedBundle(file: file)
        guard packed.bundle == bundle else { throw BundleError("its copy is damaged") }
        return packed
    }
}

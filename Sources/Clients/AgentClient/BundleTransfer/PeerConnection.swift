import AgentAPI
import Bundles
import EtcdClient
import GRPC
import NIOCore
import SwiftProtobuf
import Trust

/// A connection to one agent's service for files.
package struct PeerConnection: Sendable {
    private let client: RPCClient

    /// Connects for the duration of `body`. A peer that claims to be a holder must prove that it is a voter, because a
    /// worker could make that claim in its own node record.
    ///
    /// - Throws: `BundleError` in place of an error of gRPC.
    package static func open<Value>(to peer: Peer, as store: EtcdClient, _ body: (PeerConnection) async throws -> Value)
        async throws -> Value
    {
        var options = RPCClientOptions()
        options.maxReceiveBytes = 2 * OpenFile.chunkBytes
        // A call may take long on a slow disk, but a dead peer must not hold up the next one.
        options.keepaliveInterval = .seconds(3)
        do {
            let endpoint = try EtcdEndpoint(peer.address)
            let client = try await store.connect(
                toAgentOf: peer.name, at: endpoint, mustBeVoter: peer.isHolder, timeout: .seconds(3), options: options)
            defer { Task { await client.close() } }
            return try await body(PeerConnection(client: client))
        } catch let error as RPCError {
            throw BundleError(error.message)
        }
    }

    package func read(_ digest: String, at offset: Int) async throws -> Megam_FileChunk {
        var request = Megam_FileChunk()
        request.digest = digest
        request.offset = Int64(offset)
        return try await call(.read, request)
    }

    func write(_ chunk: Megam_FileChunk) async throws -> Megam_Digests { try await call(.write, chunk) }

    package func verify(_ digest: String) async throws -> Bool { try await verify([digest]) == [digest] }

    /// Returns the digests of which the agent has an intact copy.
    func verify(_ digests: [String]) async throws -> [String] {
        let answer: Megam_Digests = try await call(.verify, Megam_Digests.with { $0.digests = digests })
        return answer.digests
    }

    package func keep(_ digests: [String]) async throws -> Megam_Digests {
        try await call(.keep, Megam_Digests.with { $0.digests = digests })
    }

    private func call<Answer: Message>(_ method: BundleTransfer.Method, _ request: some Message) async throws -> Answer
    {
        let bytes: [UInt8] = try request.serializedBytes()
        return try Answer(
            serializedBytes: await client.unary(path: method.rawValue, message: bytes, timeout: .minutes(2)))
    }
}

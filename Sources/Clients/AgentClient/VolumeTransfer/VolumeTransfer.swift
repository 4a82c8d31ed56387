// # VolumeTransfer: the calls by which the content of volumes reaches and leaves an agent
//
//   megam, gateway ── Control ──▶ agent     export, import, back up now, lend a volume to another node
//   agent ─────────── Share ────▶ agent     read a lent volume; read and write the repositories that the node holds
//
// Each call is unary and carries one piece, or one pack from the bucket, so a slow side holds up the other and nothing piles up in memory.

import EtcdClient
import GRPC
import LaunchRecords
import NIOCore
import Trust

/// A connection to one agent's service for volumes.
package struct VolumeLink: Sendable {
    /// The gRPC paths. They differ in who may call them.
    package enum Method: String, CaseIterable, Sendable {
        case control = "/megam.Volumes/Control"
        case share = "/megam.Volumes/Share"
    }

    /// Says why a call has failed, and names the node.
    package struct Failure: Error, CustomStringConvertible {
        package var code: GRPCStatus.Code
        package var description: String

        package init(code: GRPCStatus.Code, description: String) {
            self.code = code
            self.description = description
        }
    }

    private let node: String
    private let method: Method
    private let client: RPCClient

    /// Connects for the duration of `body`.
    package static func open<Value>(
        _ method: Method, on node: String, as store: EtcdClient, _ body: (VolumeLink) async throws -> Value
    ) async throws -> Value {
        let link = try await connect(method, on: node, as: store)
        defer { link.close() }
        return try await body(link)
    }

    /// Connects until ``close()``.
    package static func connect(_ method: Method, on node: String, as store: EtcdClient) async throws -> VolumeLink {
        guard let stored = try await store.get(.key(Keys.node(node))).first,
            let record = try? NodeRecord(json: stored.value), let endpoint = try? EtcdEndpoint(record.agentAddress)
        else { throw Failure(code: .failedPrecondition, description: "there is no node \(node); see megam nodes") }
        var options = RPCClientOptions()
        options.maxReceiveBytes = VolumeCall.longReadBytes + VolumeCall.pieceBytes
        // A call may take long on a slow disk, so only pings show a dead node.
        options.keepaliveInterval = .seconds(10)
        options.keepaliveTimeout = .seconds(30)
        let client: RPCClient
        do {
            client = try await store.connect(toAgentOf: node, at: endpoint, timeout: .seconds(10), options: options)
        } catch let error as RPCError {
            throw Failure(code: .unavailable, description: "\(node) cannot be reached: \(error.message)")
        }
        return VolumeLink(node: node, method: method, client: client)
    }

    /// Ends the connection, and with it the calls under way.
    package func close() { Task { await client.close() } }

    /// Sends a call, and returns the bytes of its answer.
    @discardableResult
    package func send(_ call: VolumeCall, _ payload: [UInt8] = []) async throws -> [UInt8] {
        do {
            return try await client.unary(
                path: method.rawValue, message: call.message(with: payload), timeout: .hours(1))
        } catch let error as RPCError {
            throw Failure(code: error.code, description: "\(node): \(error.message)")
        }
    }

    /// Passes on the archive of an export that has begun.
    package func read(export id: String, of volume: VolumeRecord.ID, receive: ([UInt8]) async throws -> Void)
        async throws
    {
        var call = VolumeCall(.read, volume, name: id)
        while case let piece = try await send(call), !piece.isEmpty {
            try await receive(piece)
            call.offset += piece.count
        }
    }
}

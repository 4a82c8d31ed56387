import AgentAPI
import EtcdClient
import Foundation
import GRPC
import LaunchModel
import NIOCore
import Trust

/// Asks agents for logs, over one connection to each.
public actor AgentLogs {
    private struct Connection {
        var id: Int
        var task: Task<RPCClient, any Error>
    }

    private struct Agent: Hashable {
        var node: String
        var endpoint: EtcdEndpoint
    }

    private let store: EtcdClient
    private let connectTimeout: Duration
    private var connections: [Agent: Connection] = [:]
    private var nextID = 0

    /// - Parameter store: gives the credentials for a secure cluster.
    public init(as store: EtcdClient, connectTimeout: Duration) {
        self.store = store
        self.connectTimeout = connectTimeout
    }

    /// Asks one agent for an instance's lines.
    ///
    /// - Parameters:
    ///   - address: `HOST:PORT`.
    ///   - cursor: of an earlier response, to go on after it; empty: from the beginning, or the last `tail` lines.
    ///   - unfinished: whether lines that are not ended yet are wanted too.
    /// - Throws: `RPCError` if the agent cannot be reached.
    public func ask(
        _ node: String, at address: String, _ instance: InstanceID, tail: Int64 = 0, cursor: Data = Data(),
        follow: Bool,
        unfinished: Bool = false
    ) async throws -> LogStream {
        let endpoint: EtcdEndpoint
        do { endpoint = try EtcdEndpoint(address) } catch {
            throw RPCError(.unavailable, "\"\(address)\" is no address: \(error.message)")
        }
        var request = Megam_LogsRequest()
        request.instance = instance.description
        request.tail = tail
        request.cursor = cursor
        request.follow = follow
        request.unfinished = unfinished
        let stream = try await client(of: Agent(node: node, endpoint: endpoint)).stream(path: AgentMethod.logs)
        stream.send(try request.serializedBytes() as [UInt8])
        stream.finish()
        return LogStream(stream: stream)
    }

    /// Ends all connections.
    public func close() async {
        for connection in connections.values {
            connection.task.cancel()
            if let client = try? await connection.task.value { await client.close() }
        }
        connections = [:]
    }

    private func client(of agent: Agent) async throws -> RPCClient {
        while let connection = connections[agent] {
            do {
                let client = try await connection.task.value
                if await client.isConnected { return client }
            } catch {
                forget(connection, agent)
                throw error
            }
            forget(connection, agent)
        }
        let timeout = TimeAmount.nanoseconds(Int64(connectTimeout / .nanoseconds(1)))
        var options = RPCClientOptions()
        // A dead agent must not look like a component with nothing to say.
        options.keepaliveInterval = .seconds(6)
        options.userAgent = "megam"
        let task = Task { [options, store] in
            try await store.connect(toAgentOf: agent.node, at: agent.endpoint, timeout: timeout, options: options)
        }
        let connection = Connection(id: nextID, task: task)
        nextID += 1
        connections[agent] = connection
        do { return try await task.value } catch {
            forget(connection, agent)
            throw error
        }
    }

    /// Others may have connected again meanwhile.
    private func forget(_ connection: Connection, _ agent: Agent) {
        if connections[agent]?.id == connection.id { connections[agent] = nil }
    }
}

/// An agent's responses to one request.
public struct LogStream: Sendable {
    fileprivate let stream: RPCClientStream

    /// The next lines; nil: the agent has told all.
    ///
    /// - Throws: `RPCError`.
    public func next() async throws -> Megam_LogsResponse? {
        // Iterators of a call's messages share its one queue.
        var messages = stream.messages.makeAsyncIterator()
        guard let message = try await messages.next() else { return nil }
        do { return try Megam_LogsResponse(serializedBytes: Array(message.readableBytesView)) } catch {
            throw RPCError(.internal, "the agent sent something that cannot be read: \(error)")
        }
    }
}

import AgentClient
import EtcdClient
import GRPC
import LaunchModel
import NIOCore
import Refusals
import Synchronization
import Trust

/// Starts commands at the agents, for `megam` and the gateway.
///
/// Each command has a connection of its own, and the agent ends the command with it. Errors are `OperationError` or
/// `EtcdError`. An agent that cannot be reached gives the kind `refused` with the cause `unavailable`.
public final class CommandClient: Sendable {
    private let store: EtcdClient
    fileprivate let connections = Mutex<[String: RPCClient]>([:])

    /// - Parameter store: writes the tickets, and gives the credentials for a secure cluster.
    public init(as store: EtcdClient) { self.store = store }

    /// Chooses an instance, and returns when its agent has accepted the command.
    public func start(_ request: CommandRequest, of assembly: Assembly, in inventory: Inventory, by: String)
        async throws -> StartedCommand
    {
        if let (field, text) = request.complaint { throw OperationError(.invalid, "the \(field) \(text)") }
        let (slot, token) = try inventory.place(for: request, of: assembly.specification)
        let order = CommandOrder(request, for: slot.instance, on: slot.node, token: token, by: by)
        return try await Self.explainingAgent(of: slot.node) {
            let connection = try await connect(to: slot.node, in: inventory)
            do {
                let (stream, first) = try await openWithTicketIfAsked(order.json, on: connection)
                connections.withLock { $0[order.id] = connection }
                return StartedCommand(
                    instance: slot.instance, client: self, order: order, node: slot.node, stream, first)
            } catch {
                await connection.close()
                throw error
            }
        }
    }

    /// Passes input on, also to a command that another gateway has started.
    public func send(_ order: InputOrder, in inventory: Inventory) async throws -> InputReceipt {
        let node = order.input.node
        guard inventory.nodes[node] != nil else { throw OperationError(.notFound, "there is no such command") }
        return try await Self.explainingAgent(of: node) {
            let own = connections.withLock { $0[order.input.id] }
            let connection = if let own { own } else { try await connect(to: node, in: inventory) }
            defer { if own == nil { Task { await connection.close() } } }
            do {
                return try InputReceipt(
                    json: await connection.unary(path: CommandMethod.input, message: order.json, timeout: .seconds(20)))
            } catch is RPCError where own != nil && connections.withLock({ $0[order.input.id] == nil }) {
                // The command's end has closed the connection. A caller that took this for a fault would drop the last output.
                throw RPCError(.notFound, "there is no such command")
            }
        }
    }

    private func connect(to node: String, in inventory: Inventory) async throws -> RPCClient {
        guard let address = inventory.nodes[node]?.value.agentAddress, let endpoint = try? EtcdEndpoint(address) else {
            throw RPCError(.unavailable, "its record has no address")
        }
        var options = RPCClientOptions()
        // A dead agent must not look like a command with nothing to say.
        options.keepaliveInterval = .seconds(15)
        options.keepaliveTimeout = .seconds(30)
        options.maxReceiveBytes = 1 << 20
        options.userAgent = "megam"
        return try await store.connect(toAgentOf: node, at: endpoint, timeout: .seconds(5), options: options)
    }

    /// Only the agent knows whether its port checks callers yet, while a cluster is being secured.
    private func openWithTicketIfAsked(_ order: [UInt8], on connection: RPCClient) async throws
        -> (RPCClientStream, CommandEvent)
    {
        do { return try await open(order, on: connection) } catch let error as RPCError {
            guard error.code == .failedPrecondition else { throw error }
        }
        let lease = try await store.grantLease(timeToLive: .seconds(60)).id
        _ = try await store.put(CommandMethod.ticket(for: order), "", lease: lease)
        return try await open(order, on: connection)
    }

    private func open(_ order: [UInt8], on connection: RPCClient) async throws -> (RPCClientStream, CommandEvent) {
        let stream = connection.stream(path: CommandMethod.start)
        stream.send(order)
        stream.finish()
        for try await message in stream.messages { return (stream, try CommandEvent(json: Array(buffer: message))) }
        throw RPCError(.unavailable, "it has sent no answer")
    }

    fileprivate static func explainingAgent<Value>(of node: String, _ body: () async throws -> Value) async throws
        -> Value
    {
        do { return try await body() } catch let error as RPCError {
            try Task.checkCancellation()
            switch error.code {
            case .notFound: throw OperationError(.notFound, error.message)
            case .invalidArgument: throw OperationError(.invalid, error.message)
            case .unimplemented:
                throw OperationError(.refused, "the agent of \(node) cannot run commands; upgrade its gulpd")
            case .aborted, .failedPrecondition, .permissionDenied, .unauthenticated, .resourceExhausted:
                throw OperationError(.refused, "the agent of \(node) refuses: \(error.message)")
            default:
                throw OperationError(
                    .refused, "the agent of \(node) cannot be reached: \(error.message)",
                    cause: RefusalCause(.unavailable))
            }
        }
    }
}

/// A command that an agent has accepted. It is ended when this value is released.
public final class StartedCommand: Sendable {
    public let instance: InstanceID
    private let client: CommandClient
    private let id: String
    private let node: String
    private let stream: RPCClientStream
    private let first: CommandEvent

    fileprivate init(
        instance: InstanceID, client: CommandClient, order: CommandOrder, node: String, _ stream: RPCClientStream,
        _ first: CommandEvent
    ) {
        self.instance = instance
        self.client = client
        id = order.id
        self.node = node
        self.stream = stream
        self.first = first
    }

    deinit { close() }

    /// Passes on all events from `started` to `exit`. A slow receiver slows the command down.
    public func follow(_ receive: (CommandEvent) async throws -> Void) async throws {
        defer { close() }
        try await receive(first)
        try await CommandClient.explainingAgent(of: node) {
            for try await message in stream.messages {
                let event = try CommandEvent(json: Array(buffer: message))
                try await receive(event)
                if event.kind == .exit { return }
            }
            throw RPCError(.unavailable, "it has stopped")
        }
    }

    private func close() {
        guard let connection = client.connections.withLock({ $0.removeValue(forKey: id) }) else { return }
        Task { await connection.close() }
    }
}

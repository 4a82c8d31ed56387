import AgentClient
import EtcdClient
import FairShares
import Foundation
import GRPC
import LaunchModel
import LocalNode
import Logging
import NIOCore
import Retry
import Synchronization
import Trust
import Waiting

/// # NodeCommands: the agent's service for `megam exec`, `run` and `forward`
///
/// ```
///   stream ◀──▶ NodeCommands ◀── frames ──▶ gulp-guard --command ──▶ the command
///                   │                                            └─▶ gulpd attend-command ──▶ container engine
///                   └─▶ ForwardedConnection ──▶ a port of the run
/// ```
///
/// Each link ends the next when it breaks, so a lost connection or a killed gulpd leaves no process.
///
/// In a secure cluster the agent's gate has checked the caller. Until then the port is open to all, so an order needs a
/// ticket in the store: its caller could have launched the same command.
package final class NodeCommands: AgentService {
    private struct Entry {
        let order: CommandOrder
        /// nil until it has started.
        var command: (any InteractiveSession)?
    }

    private static let mostUnsentBytes = 512 << 10

    private let context: NodeContext
    private let commands: InstanceCommands
    private let ports: RunPorts
    private let shares = Shares(each: 64, assured: 4)
    private let inputShares = Shares(each: 128, assured: 8)
    private let entries = Mutex<[String: Entry]>([:])

    package init(_ context: NodeContext, commands: InstanceCommands, ports: RunPorts) {
        self.context = context
        self.commands = commands
        self.ports = ports
    }

    package var methods: [RPCMethod] {
        [RPCMethod(path: CommandMethod.start, serverStreaming: true), RPCMethod(path: CommandMethod.input)]
    }

    package func makeService(firstMethod: Int) -> (any RPCLoopService)? { Service(self, firstMethod) }

    private func serve(_ bytes: [UInt8], needsTicket: Bool, on call: RPCCall) async throws {
        let order = try CommandOrder(json: bytes)
        if let (field, text) = order.request.complaint { throw RPCError(.invalidArgument, "the \(field) \(text)") }
        if needsTicket { try await redeem(CommandMethod.ticket(for: bytes)) }
        guard let slot = shares.take(for: context.shareholder(of: order.instance)) else {
            throw RPCError(.resourceExhausted, "it runs too many commands of your organisation; end some of them")
        }
        defer { slot.hold() }
        try entries.withLock { entries in
            guard entries[order.id] == nil else { throw RPCError(.alreadyExists, "it runs this command already") }
            entries[order.id] = Entry(order: order)
        }
        defer { entries.withLock { $0[order.id] = nil } }
        let command: any InteractiveSession
        if let port = order.request.port {
            let socket = try await ports.connect(to: port, of: order.instance, token: order.token)
            command = try await ForwardedConnection(socket, hasInput: order.request.input == true)
        } else {
            command = try await commands.start(order.request, in: order.instance, token: order.token)
        }
        entries.withLock { $0[order.id]?.command = command }
        // The arguments may hold secrets.
        var metadata: Logger.Metadata = [
            "instance": "\(order.instance)", "by": "\(order.by.prefix(200))",
        ]
        metadata["program"] = order.request.command.first.map { "\($0.prefix(200))" }
        metadata["port"] = order.request.port.map { "\($0)" }
        context.logger.info("a person's command starts", metadata: metadata)
        defer { context.logger.info("a person's command is over", metadata: metadata) }
        var started = CommandEvent(.started)
        started.id = order.id
        started.instance = order.instance
        started.node = context.configuration.nodeName
        let end = try await command.follow(after: started) { try await Self.send($0, on: call) }
        metadata["code"] = end.code.map { "\($0)" }
        try await Self.send(end, on: call)
    }

    /// The read comes first, so that a stranger cannot make the store write.
    private func redeem(_ ticket: String) async throws {
        do {
            if try await context.client.get(.key(ticket)).first != nil,
                try await context.client.delete(.key(ticket)).deleted == 1
            {
                return
            }
        } catch let error as EtcdError {
            throw RPCError(.aborted, "it cannot check the command's ticket in the store: \(error.message)")
        }
        throw RPCError(.failedPrecondition, "the command has no ticket in this node's store")
    }

    private func take(_ bytes: [UInt8]) async throws -> InputReceipt {
        let order = try InputOrder(json: bytes)
        guard order.input.data?.count ?? 0 <= CommandInput.mostDataBytes else {
            throw RPCError(.invalidArgument, "data is longer than 256 KiB; send it in pieces")
        }
        guard let entry = entries.withLock({ $0[order.input.id] }), let command = entry.command,
            entry.order.instance.assembly == order.assembly, entry.order.by == order.by
        else { throw RPCError(.notFound, "there is no such command") }
        guard let slot = inputShares.take(for: context.shareholder(of: entry.order.instance)) else {
            throw RPCError(.resourceExhausted, "too much input of your organisation waits; send one piece at a time")
        }
        defer { slot.hold() }
        return InputReceipt(taken: try await command.take(order.input))
    }

    /// Waits while the caller is behind.
    private static func send(_ event: CommandEvent, on call: RPCCall) async throws {
        let json = event.json
        var pauses = BackOff(first: .milliseconds(1), longest: .milliseconds(250))
        while true {
            let isSent = try await call.eventLoop.submit {
                guard call.isOpen else { throw CancellationError() }
                guard call.bufferedBytes < mostUnsentBytes else { return false }
                call.send { $0.writeBytes(json) }
                call.flush()
                return true
            }.get()
            if isSent { return }
            try await pauses.sleep()
        }
    }

    private final class Service: RPCLoopService {
        /// Each holds a request in memory. A command has its stream, and input that waits.
        private static let mostCalls = 1_024

        private let part: NodeCommands
        private let firstMethod: Int
        private var tasks: [RPCCall: Task<[UInt8]?, any Error>] = [:]

        init(_ part: NodeCommands, _ firstMethod: Int) {
            self.part = part
            self.firstMethod = firstMethod
        }

        func handle(_ batch: [RPCEvent]) {
            for event in batch {
                if case .message(let call, let bytes) = event { begin(call, Array(buffer: bytes)) }
                if case .cancelled(let call) = event { tasks[call]?.cancel() }
            }
        }

        func handleHTTP(_ request: HTTPExchange) { request.respond(status: 404) }

        private func begin(_ call: RPCCall, _ bytes: [UInt8]) {
            guard tasks.count < Self.mostCalls else {
                return call.finish(code: .resourceExhausted, message: "it is busy with other commands")
            }
            let isChecked = part.context.configuration.trust.map { $0.stage >= .closed } ?? false
            let needsTicket = !isChecked || call.clientIdentity == nil
            let task = Task<[UInt8]?, any Error> { [part, firstMethod] in
                guard call.method == firstMethod else { return try await part.take(bytes).json }
                try await part.serve(bytes, needsTicket: needsTicket, on: call)
                return nil
            }
            tasks[call] = task
            call.eventLoop.makeFutureWithTask { try await task.value }.assumeIsolated().whenComplete { result in
                self.tasks[call] = nil
                switch result {
                case .success(let answer?): call.respond { $0.writeBytes(answer) }
                case .success: call.finish(code: .ok)
                case .failure(let error as RPCError): call.finish(code: error.code, message: error.message)
                case .failure(let error as RecordError): call.finish(code: .invalidArgument, message: "\(error)")
                case .failure(let error): call.finish(code: .aborted, message: "\(error)")
                }
            }
        }
    }
}

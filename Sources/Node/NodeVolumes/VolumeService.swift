import AgentCore
import Certificates
import EtcdClient
import GRPC
import LaunchModel
import NIOCore
import NodeKit
import TLS
import Trust
import VolumeTransfer

/// Answers `VolumeCall`s on one event loop.
final class VolumeService: RPCLoopService {
    /// Each call holds a piece in memory.
    private static let mostCalls = 64

    private let node: NodeVolumes
    private let firstMethod: Int
    private var openCalls = 0

    init(_ node: NodeVolumes, firstMethod: Int) {
        self.node = node
        self.firstMethod = firstMethod
    }

    func handle(_ batch: [RPCEvent]) {
        for case .message(let call, let bytes) in batch {
            guard openCalls < Self.mostCalls else {
                call.finish(code: .resourceExhausted, message: "it is busy with other transfers")
                continue
            }
            openCalls += 1
            let isShared = VolumeLink.Method.allCases[call.method - firstMethod] == .share
            let machine = call.clientIdentity?.holder?.machine
            let answer = call.eventLoop.makeFutureWithTask { [node] in
                guard let (head, payload) = VolumeCall.parse(Array(buffer: bytes)) else {
                    throw RPCError(.invalidArgument, "the call cannot be read; use programs of one release")
                }
                if isShared { try await node.admit(head, from: machine) }
                return try await node.answer(head, payload)
            }
            answer.assumeIsolated().whenComplete { result in
                self.openCalls -= 1
                switch result {
                case .success(let message): call.respond { $0.writeBytes(message) }
                case .failure(let error as RPCError): call.finish(code: error.code, message: error.message)
                case .failure(let error): call.finish(code: .failedPrecondition, message: "\(error)")
                }
            }
        }
    }

    func handleHTTP(_ request: HTTPExchange) { request.respond(status: 404) }
}

extension NodeVolumes {
    /// Throws unless another agent may make this call. The port lets every worker of a secure cluster come this far.
    fileprivate func admit(_ call: VolumeCall, from machine: Machine?) async throws {
        let own = context.configuration.trust?.machine
        let worker = machine.flatMap { $0.role == .worker && $0 != own ? $0.name : nil }
        switch call.action {
        case .export, .read:
            let key = try key(call.instance, call.volume ?? "")
            guard let borrower = store.borrower(of: key), worker ?? borrower == borrower else {
                throw RPCError(.permissionDenied, "permission denied: no move takes \(key.id) from here to that node")
            }
            guard context.openRuns[call.instance] == nil else { throw AgentError("\(call.instance) still runs there") }
        case .listFiles, .readFile, .writeFile, .deleteFile:
            guard let worker else { return }
            guard own?.role == .voter else {
                throw RPCError(
                    .permissionDenied, "permission denied: a worker holds no backups of workers; name a voter")
            }
            let stored = try await context.client.get(.key(Keys.assignment(worker, call.instance))).first
            let assignment = stored.flatMap { try? Assignment(json: $0.value) }
            let holders = [assignment?.component.backup?.holder, assignment?.seed?.backup?.holder]
            guard holders.contains(context.configuration.nodeName) else {
                throw RPCError(.permissionDenied, "permission denied: \(worker) does not back \(call.instance) up here")
            }
        case .write, .finish, .lend, .backUp: throw RPCError(.permissionDenied, "permission denied to agents")
        }
    }

    // Swift 6.3.1 crashes when it optimises this function. Its callees do the work.
    @_optimize(none)
    fileprivate func answer(_ call: VolumeCall, _ payload: [UInt8]) async throws -> [UInt8] {
        func volume() throws -> VolumeKey {
            guard let name = call.volume else { throw RPCError(.invalidArgument, "the call names no volume") }
            return try key(call.instance, name)
        }
        switch call.action {
        case .export:
            let key = try volume()
            try await transfers.beginExport(
                call.name, of: key, at: store.path(key), as: user(of: key),
                isInUse: context.openRuns[call.instance] != nil)
        case .read:
            let piece = try await transfers.read(call.name, of: volume(), at: call.offset)
            if piece.isEmpty { try await transfers.end(call.name, of: volume()) }
            return piece
        case .write:
            let key = try volume()
            try await transfers.write(
                payload, to: call.name, of: key, at: call.offset, in: store, as: importer(of: key))
        case .finish: try await transfers.finish(call.name, of: volume(), in: store)
        case .lend:
            let key = try volume()
            try await blocking { [store] in try store.lend(key, to: call.name) }
        case .backUp:
            let now = Timestamp.now
            try backUp(call.instance)
            return Array("\(now.milliseconds)".utf8)
        case .listFiles, .readFile, .writeFile, .deleteFile:
            let shelf = RepositoryShelf(root: "\(context.data.path)/backups")
            return try await blocking { try shelf.answer(call, payload) }
        }
        return []
    }
}

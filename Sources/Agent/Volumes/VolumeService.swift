import AgentClient
import AgentCore
import Certificates
import EtcdClient
import FairShares
import GRPC
import Isolation
import LaunchModel
import LocalNode
import NIOCore
import TLS
import Trust

/// Answers `VolumeCall`s on one event loop.
final class VolumeService: RPCLoopService {
    private let node: NodeVolumes
    private let firstMethod: Int

    init(_ node: NodeVolumes, firstMethod: Int) {
        self.node = node
        self.firstMethod = firstMethod
    }

    func handle(_ batch: [RPCEvent]) {
        for case .message(let call, let bytes) in batch {
            let isShared = VolumeLink.Method.allCases[call.method - firstMethod] == .share
            let machine = call.clientIdentity?.holder?.machine
            guard let (head, payload) = VolumeCall.parse(Array(buffer: bytes)) else {
                call.finish(code: .invalidArgument, message: "the call cannot be read; use programs of one release")
                continue
            }
            // A worker could name any organisation.
            let worker = machine.flatMap { isShared && $0.role == .worker ? "node \($0.name)" : nil }
            let holder = worker ?? head.organisation ?? node.context.shareholder(of: head.instance)
            guard let slot = node.calls.take(for: holder) else {
                call.finish(code: .resourceExhausted, message: "it is busy with other transfers")
                continue
            }
            let answer = call.eventLoop.makeFutureWithTask { [node] in
                if head.action == .archive, isShared, let machine {
                    return try await node.answerArchive(head, payload, from: machine.name)
                }
                if head.reader != nil {
                    guard isShared, let machine else { throw RPCError(.permissionDenied, "permission denied") }
                    return try await node.answerReader(head, from: machine)
                }
                // A gateway's calls are never about the bucket, and their organisation is not checked.
                guard isShared || head.isOffsite == nil else { throw RPCError(.permissionDenied, "permission denied") }
                return try await node.answer(isShared ? node.admit(head, from: machine) : head, payload)
            }
            answer.assumeIsolated().whenComplete { result in
                slot.hold()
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
    ///
    /// - Returns: the call, with the organisation that the store names in place of a worker's word.
    fileprivate func admit(_ named: VolumeCall, from machine: Machine?) async throws -> VolumeCall {
        var call = named
        let own = context.configuration.trust?.machine
        let worker = machine.flatMap { $0.role == .worker && $0 != own ? $0.name : nil }
        switch call.action {
        case .export, .read:
            let key = try key(call.instance, call.volume ?? "")
            guard let borrower = store.borrower(of: key), worker ?? borrower == borrower else {
                throw RPCError(.permissionDenied, "permission denied: no move takes \(key.id) from here to that node")
            }
            if let runner = runner(in: key) { throw AgentError("\(runner) still runs there") }
        case .password where call.isOffsite != true:
            throw RPCError(.invalidArgument, "only the cluster's bucket has passwords")
        case .listFiles, .readFile, .writeFile, .deleteFile, .password:
            if call.isOffsite == true { return try await admitOffsite(call, from: worker) }
            guard let worker else {
                // A voter of release 0.3 names no organisation.
                if call.organisation == nil, let machine, own?.role == .voter {
                    call.organisation = try await storedAssignment(of: call.instance, on: machine.name)?.organisation
                }
                break
            }
            guard own?.role == .voter else {
                throw RPCError(
                    .permissionDenied, "permission denied: a worker holds no backups of workers; name a voter")
            }
            let assignment = try await storedAssignment(permitting: call, on: worker)
            let holders = [assignment?.component.backup?.holder, assignment?.seed?.backup?.holder]
            guard holders.contains(context.configuration.nodeName) else {
                throw RPCError(.permissionDenied, "permission denied: \(worker) does not back \(call.instance) up here")
            }
            call.organisation = assignment?.organisation
        case .listBackups where worker == nil: break
        case .write, .finish, .lend, .backUp, .repair, .listBackups, .archive, .secret:
            throw RPCError(.permissionDenied, "permission denied to agents")
        }
        if call.action == .writeFile, call.name == "config" || call.name.hasPrefix("data/") {
            try requireRoom(for: call)
        }
        return call
    }

    func storedAssignment(of instance: InstanceID, on node: String) async throws -> Assignment? {
        try await context.client.get(.key(Keys.assignment(node, instance))).first.flatMap {
            try? Assignment(json: $0.value)
        }
    }

    /// Returns the assignment for which a node makes a call. It may also read the repository of a former name.
    func storedAssignment(permitting call: VolumeCall, on node: String) async throws -> Assignment? {
        if let own = try await storedAssignment(of: call.instance, on: node) { return own }
        guard [.listFiles, .readFile, .password].contains(call.action) else { return nil }
        let ofAssembly = String(Keys.assignment(node, call.instance).dropLast("\(call.instance)".count))
        return try await context.client.get(.prefix(ofAssembly + call.instance.assembly + ".")).kvs.lazy
            .compactMap { try? Assignment(json: $0.value) }.first { assignment in
                let former: [String] = assignment.component.backup?.formerComponents ?? []
                return former.contains { assignment.instance.formerly($0) == call.instance }
            }
    }

    /// A machine that is reserved for one assembly takes no new backups of another organisation. Its existing ones can still
    /// be restored.
    private func requireRoom(for call: VolumeCall) throws {
        guard let reserved = context.configuration.labels[Reservation.label].flatMap(Reservation.init)?.assembly,
            reserved != call.instance.assembly, let organisation = call.organisation,
            !context.tenants.contains(where: { $0.key.assembly == reserved && $0.value.organisation == organisation })
        else { return }
        throw RPCError(.permissionDenied, "this machine is reserved for others; name another one in backup.to")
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
                call.name, of: key, at: store.path(key), under: limits(forReading: key),
                isInUse: runner(in: key) != nil)
        case .read:
            let piece = try await transfers.read(call.name, of: volume(), at: call.offset)
            if piece.isEmpty { try await transfers.end(call.name, of: volume()) }
            return piece
        case .write:
            let key = try volume()
            try await transfers.write(
                payload, to: call.name, of: key, at: call.offset, in: store
            ) { try await self.limits(forImportOf: key) }
        case .finish: try await transfers.finish(call.name, of: volume(), in: store)
        case .lend:
            let key = try volume()
            try await blocking { [store] in try store.lend(key, to: call.name) }
        case .backUp, .repair:
            let now = Timestamp.now
            try backUp(call.instance, repairs: call.action == .repair)
            return Array("\(now.milliseconds)".utf8)
        case .listBackups: try await blocking { [self] in try listBackups(of: call.instance) }
        case .listFiles, .readFile, .writeFile, .deleteFile, .password:
            if call.isOffsite == true { return try await answerOffsite(call, payload) }
            let storage = RepositoryStore(root: "\(context.data.path)/backups")
            return try await blocking { try storage.answer(call, payload) }
        case .archive: throw RPCError(.permissionDenied, "permission denied: only agents pass these requests on")
        case .secret: throw RPCError(.permissionDenied, "permission denied: only a copy's node gets a secret")
        }
        return []
    }
}

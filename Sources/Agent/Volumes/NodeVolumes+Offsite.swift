import AgentClient
import BackupBucket
import CloudModel
import FairShares
import Foundation
import GRPC
import LaunchModel
import LocalNode

/// Backs volumes up to the cluster's bucket. A voter passes each file on, so no other node gets the bucket's keys.
extension NodeVolumes {
    /// Returns the first voter that answers a call, and its text.
    func askVoters(_ call: VolumeCall) async throws -> (voter: String, answer: String) {
        var failure: (any Error)?
        for voter in try await context.voters() {
            do {
                let answer = try await VolumeLink.open(.share, on: voter, as: context.client) {
                    try await $0.send(call)
                }
                return (voter, String(decoding: answer, as: UTF8.self))
            } catch let error as VolumeLink.Failure {
                // A refusal says more than a voter that is down.
                if failure == nil || error.code != .unavailable { failure = error }
            }
        }
        throw failure ?? AgentError("no voter runs an agent")
    }

    /// Throws unless the caller has the instance. The store names the organisation, whoever calls.
    func admitOffsite(_ named: VolumeCall, from worker: String?) async throws -> VolumeCall {
        guard context.configuration.trust?.machine.role == .voter else {
            throw RPCError(.permissionDenied, "permission denied: only a secure cluster's voters reach its bucket")
        }
        var call = named
        if let worker {
            let assignment = try await storedAssignment(permitting: call, on: worker)
            guard assignment?.component.backup?.isOffsite == true || assignment?.seed?.backup?.isOffsite == true else {
                throw RPCError(
                    .permissionDenied, "permission denied: \(worker) does not back \(call.instance) up off site")
            }
            call.organisation = assignment?.organisation ?? Ownership.standard
            return call
        }
        let name = call.instance.assembly
        let stored = try await context.client.commit(
            .if(.exists(Keys.specification(name))).then(.get(.key(Keys.organisation(name)))))
        guard stored.succeeded else { throw AgentError("there is no assembly \(name)") }
        call.organisation =
            try stored.get(0)?.first.map { try Ownership(json: $0.value).organisation } ?? Ownership.standard
        return call
    }

    /// Answers an admitted call. A lasting refusal has the code `permissionDenied`, at which the caller gives up.
    func answerOffsite(_ call: VolumeCall, _ payload: [UInt8]) async throws -> [UInt8] {
        do { return try await passOn(call, payload) } catch let error as OffsiteError where !error.isPassing {
            throw RPCError(.permissionDenied, error.description)
        }
    }

    private func passOn(_ call: VolumeCall, _ payload: [UInt8]) async throws -> [UInt8] {
        guard let kit = try await context.client.recoveryKit(), let access = kit.bucket,
            let organisation = call.organisation
        else { throw OffsiteError("the cluster has no bucket; an admin gives it one by megam offsite set") }
        let folder = "volumes/\(organisation)/\(call.instance)"
        if call.action == .password { return Array(kit.password(ofFolder: folder).utf8) }
        let files = BucketRepository(folder, in: try Bucket(access))
        if call.action == .listFiles, RepositoryLayout.kinds.contains(call.name) {
            return try await files.list(call.name)
        }
        guard let place = RepositoryLayout.place(of: call.name) else {
            throw RPCError(.invalidArgument, "no such name is valid")
        }
        switch call.action {
        case .readFile:
            let slot = longReads.take(for: organisation)
            defer { slot?.hold() }
            let length = min(call.length, slot == nil ? VolumeCall.pieceBytes : VolumeCall.longReadBytes)
            guard let bytes = try await files.read(call.name, offset: call.offset, length: length) else {
                throw RPCError(.notFound, "there is no such file")
            }
            return bytes
        case .writeFile:
            if let whole = try await gather(payload, call, at: "\(organisation)/\(call.instance)/\(place)") {
                try await files.write(whole, as: call.name)
            }
        case .deleteFile: try await files.delete(call.name)
        default: throw RPCError(.invalidArgument, "no such name is valid")
        }
        return []
    }

    /// Keeps a file's pieces on the disk, because a bucket takes it at once. Returns the file after its last piece.
    func gather(_ piece: [UInt8], _ call: VolumeCall, at path: String) async throws -> [UInt8]? {
        guard call.length <= RepositoryLayout.mostFileBytes, call.offset + piece.count <= call.length else {
            throw RPCError(.invalidArgument, "the file is too large")
        }
        if call.offset == 0, piece.count == call.length { return piece }
        let storage = RepositoryStore(root: "\(context.data.path)/offsite-pieces")
        return try await blocking {
            _ = try storage.answer(call, piece)
            guard call.offset + piece.count == call.length else { return nil }
            defer { unlink("\(storage.root)/\(path)") }
            guard let bytes = FileManager.default.contents(atPath: "\(storage.root)/\(path)") else {
                throw AgentError(cannot: "read", path)
            }
            return Array(bytes)
        }
    }
}

extension NodeContext {
    /// Returns the voters that run an agent, this node first.
    func voters() async throws -> [String] {
        let own = configuration.nodeName
        let all = try await Peer.recordedHolders(in: client).ranked(for: own).map(\.name)
        return all.filter { $0 == own } + all.filter { $0 != own }
    }
}

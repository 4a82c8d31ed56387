import AgentCalls
import CloudModel
import Foundation
import GRPC
import LaunchModel
import NodeKit
import Offsite

/// Backs volumes up to the cluster's bucket. A voter passes each file on, so no other node gets the bucket's keys.
extension NodeVolumes {
    /// The limit of ``RepositoryRelay``.
    private static let mostFileBytes = 128 << 20

    /// Returns a voter that answers, and the repository's password.
    func findOffsiteVoter(for pattern: VolumeCall) async throws -> (voter: String, password: String) {
        var call = pattern
        call.action = .password
        let own = context.configuration.nodeName
        let voters = try await Peer.recordedHolders(in: context.client).ranked(for: own).map(\.name)
        var failure: (any Error)?
        for voter in voters.filter({ $0 == own }) + voters.filter({ $0 != own }) {
            do {
                let password = try await VolumeLink.open(.share, on: voter, as: context.client) {
                    try await $0.send(call)
                }
                return (voter, String(decoding: password, as: UTF8.self))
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
            let assignment = try await storedAssignment(of: call.instance, on: worker)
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

    /// Answers an admitted call.
    func answerOffsite(_ call: VolumeCall, _ payload: [UInt8]) async throws -> [UInt8] {
        guard let kit = try await context.client.recoveryKit(), let access = kit.bucket,
            let organisation = call.organisation
        else { throw AgentError("the cluster has no bucket; an admin gives it one by megam offsite set") }
        let (bucket, folder) = (try Bucket(access), "volumes/\(organisation)/\(call.instance)")
        if call.action == .password { return Array(kit.password(ofFolder: folder).utf8) }
        if call.action == .listFiles, RepositoryShelf.kinds.contains(call.name) {
            let files = try await bucket.list("\(folder)/\(call.name)")
            return Array(try JSONEncoder().encode(files.map { RepositoryShelf.Entry(name: $0.name, size: $0.size) }))
        }
        guard let place = RepositoryShelf.place(of: call.name) else {
            throw RPCError(.invalidArgument, "no such name is valid")
        }
        let file = "\(folder)/\(place)"
        switch call.action {
        case .readFile:
            let last = call.offset + max(1, min(call.length, VolumeCall.pieceBytes)) - 1
            guard let bytes = try await bucket.read(file, range: call.offset...last) else {
                throw RPCError(.notFound, "there is no such file")
            }
            return bytes
        case .writeFile:
            guard let whole = try await gather(payload, call, at: "\(organisation)/\(call.instance)/\(place)") else {
                break
            }
            // Other files are named by their content. A second `config` would make the repository unreadable.
            if place == "config", try await bucket.read(file) != nil { throw AgentError("the repository exists") }
            // A creation that was cut off has left only its key, which restic might take for that of the new one.
            if place.hasPrefix("keys/"), case let present = try await bucket.list(folder),
                case let keys = try await bucket.list("\(folder)/keys"), keys.count == present.count
            {
                for key in keys { try await bucket.delete("\(folder)/keys/\(key.name)") }
            }
            try await bucket.write(whole, as: file)
        case .deleteFile: try await bucket.delete(file)
        default: throw RPCError(.invalidArgument, "no such name is valid")
        }
        return []
    }

    /// Keeps a file's pieces on the disk, because a bucket takes it at once. Returns the file after its last piece.
    private func gather(_ piece: [UInt8], _ call: VolumeCall, at path: String) async throws -> [UInt8]? {
        guard call.length <= Self.mostFileBytes, call.offset + piece.count <= call.length else {
            throw RPCError(.invalidArgument, "the file is too large")
        }
        if call.offset == 0, piece.count == call.length { return piece }
        let shelf = RepositoryShelf(root: "\(context.data.path)/offsite-pieces")
        return try await blocking {
            _ = try shelf.answer(call, piece)
            guard call.offset + piece.count == call.length else { return nil }
            defer { unlink("\(shelf.root)/\(path)") }
            guard let bytes = FileManager.default.contents(atPath: "\(shelf.root)/\(path)") else {
                throw AgentError(cannot: "read", path)
            }
            return Array(bytes)
        }
    }
}

import AgentClient
import BackupBucket
import CloudModel
import GRPC
import LaunchModel
import LocalNode

/// A voter's part in the components' archives. The store says whose request it is, whichever node passes it on.
extension NodeVolumes {
    /// Takes a piece of a request from another node, and returns the answer after the last one.
    func answerArchive(_ call: VolumeCall, _ piece: [UInt8], from node: String) async throws -> [UInt8] {
        let (organisation, archives, token) = try await archives(of: call.instance, on: node)
        guard call.length <= ArchiveRequest.mostBodyBytes + (16 << 10), call.name.hasPrefix(VoterLink.pieceFolder),
            let place = RepositoryLayout.place(of: call.name)
        else { throw RPCError(.invalidArgument, "the request is too large, or has no valid name") }
        var write = call
        (write.action, write.organisation) = (.writeFile, organisation)
        guard let whole = try await gather(piece, write, at: "\(organisation)/\(call.instance)/\(place)") else {
            return []
        }
        guard let (request, body) = ArchiveRequest.split(message: whole), request.token == token else {
            throw Self.denial
        }
        let answer = try await archives.answer(request, body)
        return answer.head.message(with: answer.body)
    }

    /// Answers a request of an instance on this voter.
    func answerArchive(_ request: ArchiveRequest, _ body: [UInt8], of instance: InstanceID) async throws
        -> BucketArchives.Answer
    {
        let (_, archives, token) = try await archives(of: instance, on: context.configuration.nodeName)
        guard request.token == token else { throw Self.denial }
        return try await archives.answer(request, body)
    }

    private static var denial: RPCError {
        RPCError(.permissionDenied, "this run has no assignment with an archive in the cluster's bucket")
    }

    private func archives(of instance: InstanceID, on node: String) async throws
        -> (organisation: String, BucketArchives, token: Int64)
    {
        guard context.configuration.trust?.machine.role == .voter,
            let stored = try await context.client.get(.key(Keys.assignment(node, instance))).first,
            let assignment = try? Assignment(json: stored.value), let rule = assignment.component.archive,
            rule.place == .offsite, let kit = try await context.client.recoveryKit()
        else { throw Self.denial }
        let organisation = assignment.organisation ?? Ownership.standard
        let own: String? = instance.trial == nil ? instance.assembly : nil
        let archives = BucketArchives(kit, organisation: organisation, assembly: own, readable: rule.reads)
        return (organisation, archives, stored.createRevision)
    }
}

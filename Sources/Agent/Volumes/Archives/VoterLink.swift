import AgentClient
import BackupBucket
import Digests
import LaunchModel
import LocalNode

/// A worker's connection to a voter, for the requests to archives. It stays open, because a database sends many small files.
actor VoterLink {
    /// The pieces of a long request are stored on the voter as if they were a repository's lock file. The voter then deletes
    /// abandoned ones after a day.
    static let pieceFolder = "locks/"

    private let context: NodeContext
    private var link: Task<VolumeLink, any Error>?
    /// Each failure leads to the next voter.
    private var failures = 0

    init(_ context: NodeContext) { self.context = context }

    func send(_ request: ArchiveRequest, _ body: [UInt8], of instance: InstanceID) async throws -> BucketArchives.Answer
    {
        let opening = link ?? connect()
        link = opening
        do {
            let answer = try await Self.send(request.message(with: body), of: instance, over: opening.value)
            guard let parts = ArchiveAnswer.split(message: answer) else {
                throw AgentError("the voter's answer cannot be read")
            }
            return parts
        } catch {
            let isOfCaller = [.permissionDenied, .invalidArgument, .resourceExhausted].contains(
                (error as? VolumeLink.Failure)?.code)
            if !isOfCaller, !Task.isCancelled, link == opening {
                link = nil
                failures += 1
                try? await opening.value.close()
            }
            throw error
        }
    }

    private func connect() -> Task<VolumeLink, any Error> {
        Task { [context, failures] in
            let voters = try await context.voters()
            guard !voters.isEmpty else { throw AgentError("no voter runs an agent") }
            return try await VolumeLink.connect(.share, on: voters[failures % voters.count], as: context.client)
        }
    }

    private static func send(_ message: [UInt8], of instance: InstanceID, over link: VolumeLink) async throws -> [UInt8]
    {
        var call = VolumeCall(
            .archive, instance, name: pieceFolder + Digest.sha256(Array(VolumeCall.newID().utf8)).hexadecimal)
        call.length = message.count
        while true {
            let end = min(message.count, call.offset + VolumeCall.pieceBytes)
            let answer = try await link.send(call, Array(message[call.offset..<end]))
            if end == message.count { return answer }
            call.offset = end
        }
    }
}

import AgentClient
import BackupBucket
import GRPC

/// A repository that another agent holds, or passes on to the cluster's bucket.
struct RemoteRepository: RepositoryFiles {
    /// It names the repository.
    let pattern: VolumeCall
    /// Sends a call with its payload, as `VolumeLink` does.
    let send: @Sendable (VolumeCall, [UInt8]) async throws -> [UInt8]

    func list(_ kind: String) async throws -> [UInt8] { try await ask(makeCall(.listFiles, kind)) }

    func read(_ name: String, offset: Int, length: Int?) async throws -> [UInt8]? {
        let bytes = try await fetch(name, offset: offset, length: length)
        // For a trial copy, fail at once if a data file is missing or cut short. restic would retry for minutes, and a drill
        // exists to report exactly this damage.
        guard pattern.reader != nil, name.hasPrefix("data/") else { return bytes }
        guard let bytes, bytes.count >= (length ?? 0) else {
            throw OffsiteError("the repository's file \(name.prefix(17)) is missing or cut short")
        }
        return bytes
    }

    private func fetch(_ name: String, offset: Int, length: Int?) async throws -> [UInt8]? {
        var call = makeCall(.readFile, name)
        var bytes: [UInt8] = []
        let wanted = length ?? Int.max
        while bytes.count < wanted {
            call.offset = offset + bytes.count
            call.length = min(wanted - bytes.count, VolumeCall.longReadBytes)
            do {
                let piece = try await ask(call)
                bytes += piece
                // An agent may cut its answer to one piece, and release 0.4 always does.
                if piece.count < call.length, piece.count != VolumeCall.pieceBytes { break }
            } catch let error as VolumeLink.Failure where error.code == .notFound { return nil }
        }
        return bytes
    }

    func write(_ bytes: [UInt8], as name: String) async throws {
        var call = makeCall(.writeFile, name)
        call.length = bytes.count
        repeat {
            let end = min(bytes.count, call.offset + VolumeCall.pieceBytes)
            _ = try await ask(call, Array(bytes[call.offset..<end]))
            call.offset = end
        } while call.offset < bytes.count
    }

    func delete(_ name: String) async throws { _ = try await ask(makeCall(.deleteFile, name)) }

    private func makeCall(_ action: VolumeCall.Action, _ name: String) -> VolumeCall {
        var call = pattern
        call.action = action
        call.name = name
        return call
    }

    private func ask(_ call: VolumeCall, _ payload: [UInt8] = []) async throws -> [UInt8] {
        if call.reader != nil, call.action == .writeFile || call.action == .deleteFile {
            throw OffsiteError("a trial copy only reads the backups")
        }
        // A link does not connect again, so only a new attempt of the whole backup gets over its loss.
        let lasting: [GRPCStatus.Code] = [.permissionDenied, .invalidArgument, .unavailable]
        do {
            return try await send(call, payload)
        } catch let error as VolumeLink.Failure where lasting.contains(error.code) {
            throw OffsiteError(error.description)
        }
    }
}

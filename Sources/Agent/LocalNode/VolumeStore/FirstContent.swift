import ComponentFiles
import Dispatch
import Glibc
import Waiting

/// Gives an empty volume its first content.
///
/// The content is gathered beside the volume, and a rename marks it as complete. Then its entries move into the volume,
/// whose directory stays, because another run may have it mounted. The next preparation finishes a move that a kill has cut off.
package enum FirstContent {
    /// - Parameter gather: writes the content into the folder that it is given. It is not called if the volume has files.
    package static func fill(_ volume: String, for run: PreparedRun, gather: (String) async throws -> Void) async throws
    {
        let (staging, complete) = (volume + ".fill", volume + ".filled")
        try await volumeTurns.withLock([volume]) {
            if access(complete, F_OK) != 0 {
                // A gulpd that is not root may be unable to read a volume that it has filled.
                guard (try? ComponentFile(volume))?.isEmpty == true else { return }
                try await DispatchQueue.global().result { try removeIfPresent(staging) }
                try makeDirectory(staging, mode: 0o700)
                try await gather(staging)
                try await DispatchQueue.global().result { try finish(staging, as: complete, for: run) }
            }
            try await DispatchQueue.global().result {
                let target = try ComponentFile(volume)
                try target.absorb(complete)
                // The run's data would be lost with a move that a crash undoes.
                try target.syncFileSystem()
                try removeIfPresent(complete)
            }
        }
    }

    private static func finish(_ staging: String, as complete: String, for run: PreparedRun) throws {
        // An image may have any device, and its volume outlasts the container that the engine keeps from using it.
        if run.limits != nil, geteuid() == 0 { try ComponentFile(staging).removeDevices() }
        if run.owner != nil {
            // The assembly's user gets all files, which also clears set-user-ID bits.
            try ComponentFile(staging).closeToOthers()
            try run.takeOver(staging)
        }
        try ComponentFile(staging).syncFileSystem()
        guard rename(staging, complete) == 0 else { throw AgentError(cannot: "move \(staging) to", complete) }
    }
}

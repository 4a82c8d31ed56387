import ComponentFiles
import Glibc

extension ComponentUser {
    /// Makes this user the owner of a directory, and of all in it that its former owner had.
    ///
    /// An assembly's user gets the files of all owners, because a run as root may have changed to other users.
    package func takeOver(_ top: String) throws(AgentError) {
        // Root needs no ownership, and may have given the directory to a user that it changes to.
        guard uid != 0 else { return }
        do { try ComponentFile(top).handOver(to: uid, gid, takesAll: isOfAssembly) } catch {
            throw AgentError(error.description)
        }
    }
}

extension PreparedRun {
    /// Gives one of the run's directories to its user.
    package func takeOver(_ top: String) throws(AgentError) {
        if let owner, owner.uid != 0 { return try owner.takeOver(top) }
        // This run is root's or an image user's, so give root the directory if the assembly's user still owns it. A
        // hand-over skips a directory that its user owns already, so the assembly's user would otherwise not get this run's
        // files after the permission is revoked.
        guard let folder = try? ComponentFile(top), folder.status.st_uid == limits?.assemblyUser?.uid else { return }
        do { try folder.handOver(to: 0, 0, takesAll: false) } catch { throw AgentError(error.description) }
    }
}

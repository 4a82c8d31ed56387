import Certificates

/// Why a program cannot use the credentials of its machine.
package enum CredentialsProblem: Error, Hashable, Sendable {
    case notWritten(directory: String)
    case unreadable(Identity.Program, path: String)
    case worker(Identity.Program)
    case revoked
    case writableByOthers(path: String)
    case damaged(path: String)

    /// Whether gulpd can fix the problem without a person's help.
    var isTransient: Bool {
        switch self {
        case .notWritten, .damaged: true
        // gulpd gives the file to a user within seconds after a package has added that user.
        case .unreadable(let program, _): program != .admin
        case .worker, .revoked, .writableByOthers: false
        }
    }
}

extension CredentialsProblem: CustomStringConvertible {
    package var description: String {
        let others = "set the ETCDCTL_* variables that `gulpctl credentials new NAME` prints for root on a voter"
        return switch self {
        case .notWritten(let directory):
            "gulpd has not written credentials to \(directory) yet; it does so once a secure cluster has admitted it, and its "
                + "log shows how far it is. \(CredentialsDirectory.variable)=none goes on without them"
        case .unreadable(.admin, let path):
            "the cluster is secure, and this user cannot read \(path); use sudo, or \(others)"
        case .unreadable(let program, let path):
            "the cluster is secure, and this user cannot read \(path); run the \(program.rawValue) as the user "
                + "\(program.userName ?? "root"), as its systemd unit does"
        case .worker(.admin):
            "this machine is a worker of a secure cluster, and has no credentials for commands; run this as root on a "
                + "voter, or \(others)"
        case .worker(let program):
            "this machine is a worker of a secure cluster, and has no credentials for the \(program.rawValue); run it on a "
                + "machine that has joined by the voters' URL"
        case .revoked: "this machine was revoked from its cluster; use a machine that belongs to it"
        case .writableByOthers(let path):
            "another user can change \(path), so its credentials are not used; it must belong to root, to "
                + "\(LocalUser.ofGulpd) or to this user, and only its owner may write to it"
        case .damaged(let path): "cannot read \(path); restart gulpd, which writes it again"
        }
    }
}

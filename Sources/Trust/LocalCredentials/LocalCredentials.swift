// # LocalCredentials: how the programs on a machine of a secure cluster get in without settings
//
// ```
//   gulpd ── CredentialsWriter ──▶ DATA/credentials/ ──▶ StoreSearch ──▶ StoreChoice ──▶ gulpctl, megam, megamd,
//                                  cluster.json, ca.crt,                                 the gateway, the analytics
//                                  PROGRAM.pem
// ```
//
// A machine that was admitted as a voter signs a certificate for each program, and renews it. A worker writes only the
// public files. Programs use the credentials for the machine's own cluster, unless their flags say otherwise.
//
// The manual is docs/operate/connecting.md, and docs/contributing/decisions/secure-clusters.md gives the reasons.
import Certificates

extension Identity.Program {
    /// The user as which the program's systemd unit runs; nil for root.
    var userName: String? {
        switch self {
        case .admin: nil
        case .engine: LocalUser.ofGulpd
        case .gateway: "megam-gateway"
        case .analytics: "megam-analytics"
        }
    }
}

import Certificates
import EtcdClient
import Foundation
import Synchronization
import TLS
import Trust

/// The public facts that a gulpd gives the programs on its machine.
package struct LocalCluster: Hashable, Sendable, Codable {
    package var machine: Machine
    package var stage: Stage
    /// The client URLs of this machine's gulpd. Programs dial the first.
    package var endpoints: [String]
    /// The client URLs of the members, as gulpd last saw them.
    package var members: [String]
    /// The ids of the revoked machines and people.
    package var revoked: [String]

    package init(machine: Machine, stage: Stage, endpoints: [String], members: [String], revoked: [String]) {
        self.machine = machine
        self.stage = stage
        self.endpoints = endpoints
        self.members = members
        self.revoked = revoked
    }
}

/// The folder `credentials` in a data directory. Everybody may enter it, and each key has one reader.
package struct CredentialsDirectory: Hashable, Sendable {
    package static let variable = "GULP_CREDENTIALS"

    package let path: String

    package init(path: String) { self.path = path }
    package init(dataDirectory: String) { path = dataDirectory + "/credentials" }

    /// The directory of the machine's own gulpd. The units make the link if the data is not in the usual place.
    package static var wellKnown: CredentialsDirectory {
        let link = "/var/lib/gulpd-credentials"
        var status = stat()
        return lstat(link, &status) == 0 ? Self(path: link) : Self(dataDirectory: "/var/lib/gulpd")
    }

    package var authoritiesFile: String { path + "/ca.crt" }
    package var clusterFile: String { path + "/cluster.json" }

    /// The file has the key and the certificate, so that one rename replaces both.
    package func file(of program: Identity.Program) -> String { "\(path)/\(program.rawValue).pem" }

    package var exists: Bool { access(path, X_OK) == 0 }

    var isWellKnown: Bool {
        var own = stat()
        var known = stat()
        return stat(path, &own) == 0 && stat(Self.wellKnown.path, &known) == 0 && own.st_dev == known.st_dev
            && own.st_ino == known.st_ino
    }

    /// Returns nil until gulpd has written the files.
    func cluster() throws(CredentialsProblem) -> LocalCluster? {
        guard access(clusterFile, F_OK) == 0 else { return nil }
        for file in [path, clusterFile, authoritiesFile] { try Self.checkWriters(of: file) }
        guard let data = FileManager.default.contents(atPath: clusterFile),
            let cluster = try? TrustJSON.value(LocalCluster.self, from: Array(data)), !cluster.endpoints.isEmpty
        else { throw .damaged(path: clusterFile) }
        return cluster
    }

    /// A user who could write here could send root's commands, and their secrets, to a server of their own.
    static func checkWriters(of path: String) throws(CredentialsProblem) {
        var status = stat()
        guard stat(path, &status) == 0 else { throw .damaged(path: path) }
        let isOwnerTrusted =
            status.st_uid == 0 || status.st_uid == geteuid() || status.st_uid == LocalUser.id(of: LocalUser.ofGulpd)
        guard isOwnerTrusted, status.st_mode & 0o022 == 0 else { throw .writableByOthers(path: path) }
    }

    /// Returns the settings of a program, or without one those that only verify the server.
    func tls(of program: Identity.Program?) -> EtcdTLS {
        let file = program.map(file(of:))
        var tls = EtcdTLS(authoritiesFile: authoritiesFile, certificateFile: file, keyFile: file)
        let cache = Mutex<(ids: Set<String>, until: ContinuousClock.Instant)>(([], .now))
        tls.revoked = RevokedKeys { identity in
            cache.withLock { cache in
                if cache.until <= .now {
                    cache.ids.formUnion((try? cluster())?.revoked ?? [])
                    cache.until = .now + .seconds(1)
                }
                return cache.ids.contains(identity.revocationID)
            }
        }
        return tls
    }
}

import EtcdClient
import Glibc
import Logging
import Synchronization

/// Makes the clients by which this gulpd asks the store, and explains it when the store does not let them in.
final class OwnClients: Sendable {
    let access: EtcdAccess
    /// A secure cluster's machine follows no `http` URL, whoever names it.
    private let dialsOnlyTLS: Bool
    private let logger: Logger
    private let loggedReasons = Mutex<Set<String>>([])

    /// The remedy for every refusal.
    static let advice =
        "give this machine credentials of its own: --store-cacert, and --store-cert with --store-key or --store-user "
        + "with --store-password-file; its user must read /gulp/ and write /gulp/standbys/ (see self-repair.md)"

    init(_ access: EtcdAccess, dialsOnlyTLS: Bool, logger: Logger) {
        self.access = access
        self.dialsOnlyTLS = dialsOnlyTLS
        self.logger = logger
    }

    /// Runs `body` with a client of the usable URLs, and throws if there is none.
    ///
    /// Many callers take a failure for silence and try another way, so a refusal is also logged here, once.
    func withClient<Value>(of urls: [String], _ body: (EtcdClient) async throws -> Value) async throws -> Value {
        let endpoints = urls.endpoints(onlyTLS: dialsOnlyTLS).filter { endpoint in
            // A member may advertise a socket of another machine. Waiting for it would only delay the caller.
            endpoint.isOwnMember || endpoint.socketPath.map { Glibc.access($0, F_OK) == 0 } ?? true
        }
        var options = EtcdClientOptions()
        options.isInBackground = true
        access.apply(to: &options, endpoints: endpoints)
        let client = try EtcdClient(endpoints: endpoints, options: options)
        defer { Task { await client.close() } }
        do {
            return try await body(client)
        } catch let error as EtcdError where error.isRefusalOfAccess {
            // In a secure cluster ``CredentialsController`` logs what is wrong.
            if !dialsOnlyTLS, loggedReasons.withLock({ $0.count < 32 && $0.insert(error.message).inserted }) {
                logger.warning(
                    "the store does not let this gulpd in",
                    metadata: ["reason": "\(error.message)", "fix": "\(Self.advice)"])
            }
            throw error
        }
    }
}

extension Error {
    /// Whether the store has refused one of gulpd's own clients. The cluster may still have a quorum.
    var isRefusalOfAccess: Bool {
        guard let error = self as? EtcdError else { return false }
        // A call that needs root fails with `userNotFound` if the certificate's name is no user, so that is a refusal too.
        return error.isAccessRefused || error.loginReason == .userNotFound
    }
}

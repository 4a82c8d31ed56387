import Certificates
import EtcdClient
import Foundation
import HostPort
import Trust

/// The endpoints and the credentials with which a program calls the store.
package struct StoreChoice: Sendable {
    package var endpoints: [EtcdEndpoint]
    package var access: EtcdAccess
    /// The stage of this machine's cluster. Nil if the cluster is open, if the endpoints are another's, or if flags name
    /// TLS files.
    package var stage: Stage?
    /// The program's own files. It has them from the first stage on, and dials with them from the second.
    package var ownTLS: EtcdTLS?
    /// Whether the choice differs from the program's flags.
    package var isLocal = false
    /// The name of this machine in its secure cluster, which may differ from its host name.
    package var machineName: String?
}

/// Completes a program's flags with the credentials that gulpd has written on this machine.
package struct StoreSearch: Sendable {
    private let program: Identity.Program
    private let named: [EtcdEndpoint]?
    private let access: EtcdAccess
    /// Nil if the variable switches the search off.
    private let directory: CredentialsDirectory?
    private let isDirectoryNamed: Bool

    /// - Parameters:
    ///   - endpoints: those of the flags or the variables; nil if the user has named none.
    ///   - access: the TLS and login flags, which win.
    package init(
        for program: Identity.Program, endpoints: [EtcdEndpoint]?, access: EtcdAccess, environment: [String: String]
    ) {
        self.program = program
        named = endpoints
        self.access = access
        let path = environment[CredentialsDirectory.variable] ?? ""
        isDirectoryNamed = !path.isEmpty
        directory = path == "none" ? nil : path.isEmpty ? .wellKnown : CredentialsDirectory(path: path)
    }

    /// The choice by the flags alone.
    package var asGiven: StoreChoice {
        StoreChoice(endpoints: named ?? [EtcdEndpoint(host: "127.0.0.1", port: 2379)], access: access)
    }

    /// Waits up to this long for a gulpd that has not written the credentials yet.
    package func choose(within patience: Duration) async throws(CredentialsProblem) -> StoreChoice {
        let deadline = ContinuousClock.now + patience
        while true {
            do { return try await choose() } catch {
                guard error.isTransient, .now < deadline, (try? await Task.sleep(for: .milliseconds(100))) != nil else {
                    throw error
                }
            }
        }
    }

    package func choose() async throws(CredentialsProblem) -> StoreChoice {
        var choice = asGiven
        let hasLogin = access.credentials != nil || access.token != nil
        guard let directory, access.tls == nil, hasLogin || access == EtcdAccess(),
            let cluster = try cluster(in: directory),
            let endpoints = await endpoints(of: cluster, hasLogin: hasLogin)
        else { return choice }
        choice.stage = cluster.stage
        choice.machineName = cluster.machine.name
        // With a login, show no certificate: a user whose login has failed would get the certificate's rights.
        if !hasLogin {
            if let problem = problem(with: directory, cluster) {
                // Until the ports are closed, a plain caller gets in as before.
                guard cluster.stage >= .closed else { return choice }
                throw problem
            }
            choice.ownTLS = directory.tls(of: program)
        }
        guard cluster.stage >= .encrypted else { return choice }
        choice.endpoints = endpoints
        choice.access.tls = choice.ownTLS ?? directory.tls(of: nil)
        choice.isLocal = true
        return choice
    }

    /// Returns nil if the machine belongs to no secure cluster.
    private func cluster(in directory: CredentialsDirectory) throws(CredentialsProblem) -> LocalCluster? {
        // Trouble with this machine's gulpd must not keep a program from a store elsewhere.
        guard isDirectoryNamed || named == nil else { return try? directory.cluster() }
        if let cluster = try directory.cluster() { return cluster }
        guard directory.exists else { return nil }
        throw .notWritten(directory: directory.path)
    }

    private func problem(with directory: CredentialsDirectory, _ cluster: LocalCluster) -> CredentialsProblem? {
        if cluster.revoked.contains(cluster.machine.id) { return .revoked }
        if cluster.machine.role == .worker { return .worker(program) }
        let file = directory.file(of: program)
        return Glibc.access(file, R_OK) == 0 ? nil : .unreadable(program, path: file)
    }

    /// Returns the endpoints to dial with TLS, or nil if the named ones are not of this cluster.
    ///
    /// One known endpoint is enough. A server of another cluster fails the handshake before the client shows anything.
    private func endpoints(of cluster: LocalCluster, hasLogin: Bool) async -> [EtcdEndpoint]? {
        let own = cluster.endpoints.compactMap { try? EtcdEndpoint($0) }
        let members = cluster.members.compactMap { try? EtcdEndpoint($0) }.filter { $0.socketPath == nil }
        guard let named else {
            // A worker's proxy does not pass on calls with a person's login, so these go to the members.
            let usesMembers = cluster.machine.role == .worker && hasLogin && !members.isEmpty
            return (usesMembers ? members : Array(own.prefix(1))).map(Self.secured)
        }
        let isAskedFor = isDirectoryNamed && named.allSatisfy(\.usesTLS)
        let isKnown = isAskedFor ? true : await Self.overlap(named, own + members)
        return isKnown ? named.map(Self.secured) : nil
    }

    private static func overlap(_ named: [EtcdEndpoint], _ known: [EtcdEndpoint]) async -> Bool {
        let pairs = named.flatMap { one in known.filter { $0.port == one.port }.map { (one.host, $0.host) } }
        if pairs.contains(where: { $0 == $1 }) { return true }
        var addresses: [String: Set<[UInt8]>] = [:]
        for host in Set(pairs.flatMap { [$0, $1] }) { addresses[host] = await ServiceRecords.addresses(of: host) }
        return pairs.contains { !addresses[$0, default: []].isDisjoint(with: addresses[$1, default: []]) }
    }

    /// Settings from the time when the cluster was open may still say `http://`.
    private static func secured(_ endpoint: EtcdEndpoint) -> EtcdEndpoint {
        endpoint.socketPath == nil ? EtcdEndpoint(host: endpoint.host, port: endpoint.port, usesTLS: true) : endpoint
    }
}

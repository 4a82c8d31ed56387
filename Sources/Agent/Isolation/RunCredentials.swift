import AgentCore
import Certificates
import Controllers
import EtcdClient
import Foundation
import LaunchModel
import LocalNode
import Logging
import Synchronization
import Trust
import Waiting

/// Gives runs their credentials for the store, and renews them in place.
///
/// ```
/// runs/INSTANCE/identity       the InstanceIdentity; only the agent reads it, and it goes with the assignment
/// runs/INSTANCE/credentials/   ca.crt, roots.crt, client.crt and client.key; it exists while a run does
/// ```
///
/// The agent owns both directories, so a component can plant no link where the agent writes.
package final class RunCredentials: Sendable {
    /// A run without a usable certificate waits this long for a voter. It then starts, and the file follows.
    private static let patience: Duration = .seconds(5)
    private static let checkInterval: Duration = .seconds(3_600)
    private static let systemRoots = [
        "/etc/ssl/certs/ca-certificates.crt", "/etc/pki/tls/certs/ca-bundle.crt", "/etc/ssl/ca-bundle.pem",
        "/etc/ssl/cert.pem",
    ]

    private let context: NodeContext
    private let trust: MachineTrust
    /// Orders all access to the files.
    private let files = Mutex(())
    private let wakes = Wakeup()

    init(_ context: NodeContext, trust: MachineTrust) {
        self.context = context
        self.trust = trust
    }

    // MARK: A run's life

    /// Makes the identity of the run's assignment if it has none, and returns its token.
    package func prepare(_ key: RunKey) async throws -> String {
        var identity = try await withFiles { try self.identity(for: key) }
        try await poll(every: .milliseconds(500), atMost: Self.patience) {
            if identity.isUsable(trusted: trust.membership.trusted, at: Date()) { return true }
            do { identity = try await renew(identity, of: key.instance) } catch {
                context.logger.debug("a run has no certificate yet", metadata: key.metadata.with("error", "\(error)"))
            }
            return identity.isUsable(trusted: trust.membership.trusted, at: Date())
        }
        return identity.token
    }

    /// Writes the files that the run reads, and names them in the run.
    func publish(to run: inout PreparedRun) throws(AgentError) {
        let (instance, folder) = (run.key.instance, folder(of: run.key.instance))
        // The group of an image's user is not known here. The instance's directory keeps the node's users out.
        let mode: mode_t = run.component.kind == .container ? 0o755 : 0o750
        let (token, group) = (run.key.token, run.owner?.gid ?? getegid())
        let identity = try files.withLock { _ throws(AgentError) -> InstanceIdentity in
            guard let identity = read(instance), identity.assignment == token else {
                throw AgentError("the credentials of \(instance) were not prepared")
            }
            try makeDirectory(folder, mode: 0o700)
            guard chown(folder, geteuid(), group) == 0, chmod(folder, mode) == 0 else {
                throw AgentError(cannot: "set the rights of", folder)
            }
            try writeFiles(of: identity, to: folder)
            return identity
        }
        run.credentials = folder
        run.variables["MEGAM_TOKEN"] = identity.token
        if identity.isDue(trusted: trust.membership.trusted, at: Date()) { wakes.signal() }
    }

    /// Returns those of a run's endpoints whose hosts the machine's certificate names, with TLS.
    package func endpoints(for run: PreparedRun) -> [EtcdEndpoint] {
        let hosts = trust.membership.certificate.hosts
        var all: [EtcdEndpoint] = []
        for endpoint in run.endpoints where endpoint.socketPath == nil {
            let secure = EtcdEndpoint(host: endpoint.host, port: endpoint.port, usesTLS: true)
            if !all.contains(secure) { all.append(secure) }
        }
        let named = all.filter { CertifiedHost($0.host).map { hosts.contains($0.text) } ?? false }
        // Loopback stays when the machine's address changes. A container on a bridge cannot reach it.
        let local = named.filter(\.isLoopback)
        if !local.isEmpty, run.component.container?.network != .bridge { return local }
        // An agent without a member or a proxy has only the endpoints of other machines.
        return named.isEmpty ? all : named
    }

    /// Deletes the files of a run that has ended.
    package func withdraw(from instance: InstanceID) { remove([folder(of: instance)]) }

    /// Deletes the identity of an instance that is no longer assigned to this node.
    package func forget(_ instance: InstanceID) { remove([folder(of: instance), identityFile(of: instance)]) }

    // MARK: Renewal

    /// Keeps the files of all runs up to date until the task is cancelled.
    func run() async {
        await withDiscardingTaskGroup { group in
            group.addTask { for await _ in self.trust.changes { self.wakes.signal() } }
            let loop = context.controllers.loop(
                .credentials, wakeup: wakes, retries: .milliseconds(500) ... .seconds(15))
            await loop.run(first: .atChange) {
                if let failure = await renewAll() { throw failure }
                return .after(Self.checkInterval)
            }
        }
    }

    /// Returns the last failure. The authorities come first, because they need no answer from a voter.
    private func renewAll() async -> (any Error)? {
        var failure: (any Error)?
        var due: [(InstanceID, InstanceIdentity)] = []
        let names = (try? FileManager.default.contentsOfDirectory(atPath: context.data.runs)) ?? []
        for instance in names.compactMap({ InstanceID($0) }) {
            do {
                guard let identity = try await withFiles({ try self.refresh(instance) }) else { continue }
                if identity.isDue(trusted: trust.membership.trusted, at: Date()) { due.append((instance, identity)) }
            } catch { failure = error }
        }
        for (instance, identity) in due where !Task.isCancelled {
            do {
                // A voter that is behind still signs with the former authority.
                let renewed = try await renew(identity, of: instance)
                if renewed.isDue(trusted: trust.membership.trusted, at: Date()) { failure = TrustRefusal.notReady }
            } catch let error as EtcdError {
                // Each further call would wait as long for the store.
                return error
            } catch { failure = error }
        }
        return failure
    }

    private func renew(_ identity: InstanceIdentity, of instance: InstanceID) async throws -> InstanceIdentity {
        var renewed = identity
        renewed.certificate = try await certificate(for: identity, of: instance)
        try await withFiles { [renewed] in
            // The instance may have left meanwhile.
            guard self.read(instance)?.key.publicKey == identity.key.publicKey else { return }
            try self.save(renewed, of: instance)
            try self.refresh(instance)
        }
        return renewed
    }

    /// A voter's machine signs by itself, and so needs no quorum. The store checks the assignment at each call anyway.
    private func certificate(for identity: InstanceIdentity, of instance: InstanceID) async throws -> Certificate {
        let (name, assignment, key) = ("\(instance)", identity.assignment, identity.key.publicKey)
        if let authority = trust.keyring?.authority {
            return try authority.issue(
                for: key, identity: .component(instance: name, assignment: assignment, on: trust.machine), hosts: [],
                lifetime: Lifetimes.component, at: Date())
        }
        let call = ComponentCertificateCall(instance: name, assignment: assignment, key: key)
        return try await context.client.ask(call, timeout: Self.patience).certificate
    }

    // MARK: Files

    private func folder(of instance: InstanceID) -> String { "\(context.data.folder(of: instance))/credentials" }
    private func identityFile(of instance: InstanceID) -> String { "\(context.data.folder(of: instance))/identity" }

    private func withFiles<Value: Sendable>(_ work: @escaping @Sendable () throws -> Value) async throws -> Value {
        try await DispatchQueue.global().result { try self.files.withLock { _ in try work() } }
    }

    private func identity(for key: RunKey) throws -> InstanceIdentity {
        if let known = read(key.instance), known.assignment == key.token, known.machine == trust.machine.id {
            return known
        }
        let made = try InstanceIdentity(instance: "\(key.instance)", assignment: key.token, trust: trust)
        try save(made, of: key.instance)
        return made
    }

    /// A damaged file counts as missing, and the next run gets another identity.
    private func read(_ instance: InstanceID) -> InstanceIdentity? {
        (try? readSmallFile(identityFile(of: instance))).flatMap { try? TrustJSON.value(from: $0) }
    }

    /// It is durable, because the store may be away after a power failure.
    private func save(_ identity: InstanceIdentity, of instance: InstanceID) throws {
        try replaceFile(identityFile(of: instance), TrustJSON.bytes(of: identity), isDurable: true)
    }

    /// Brings a run's files up to date. Returns nil if the instance has no run with credentials.
    @discardableResult
    private func refresh(_ instance: InstanceID) throws -> InstanceIdentity? {
        guard access(folder(of: instance), F_OK) == 0, let identity = read(instance) else { return nil }
        try writeFiles(of: identity, to: folder(of: instance))
        return identity
    }

    private func writeFiles(of identity: InstanceIdentity, to folder: String) throws(AgentError) {
        let authorities = Array(trust.membership.trusted.pem.utf8)
        let system = Self.systemRoots.lazy.compactMap { try? readSmallFile($0) }.first ?? []
        let ofImage = (try? readSmallFile("\(folder)/\(CredentialFile.imageRoots)", limitBytes: 16 << 20)) ?? []
        let contents: [(name: String, bytes: [UInt8]?)] = [
            (CredentialFile.authorities, authorities), (CredentialFile.roots, authorities + system + ofImage),
            (CredentialFile.key, Array(identity.key.pem.utf8)),
            (CredentialFile.certificate, identity.certificate.map { Array($0.pem.utf8) }),
        ]
        for (name, bytes) in contents {
            guard let bytes, (try? readSmallFile("\(folder)/\(name)")) != bytes else { continue }
            try replaceFile("\(folder)/\(name)", bytes, mode: 0o644)
        }
    }

    private func remove(_ paths: [String]) {
        do { try files.withLock { _ in try paths.forEach(removeIfPresent) } } catch {
            context.logger.error("cannot delete a run's credentials", metadata: ["error": "\(error)"])
        }
    }
}

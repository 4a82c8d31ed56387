import AtomicFiles
import Certificates
import EtcdClient
import Foundation
import Logging
import Trust

/// Keeps the files of a ``CredentialsDirectory`` up to date. gulpd runs one.
package actor CredentialsWriter {
    /// The state of a program's file. It is written again when any of this has changed.
    private struct Written {
        let certificate: Certificate
        let version: Int
        let hosts: [String]
        let reader: uid_t?
    }

    /// No event reports a jump of the clock, or that a package has added its program's user.
    private static let checkInterval = Duration.seconds(10)
    private static let membersInterval = Duration.seconds(30)

    private let trust: MachineTrust
    private let directory: CredentialsDirectory
    private let endpoints: [EtcdEndpoint]
    private let logger: Logger
    private var members: [String]
    private var written: [Identity.Program: Written] = [:]
    private var lastFailure: String?

    /// - Parameter ownEndpoints: the client URLs of this gulpd, with any scheme.
    package init(_ trust: MachineTrust, dataDirectory: String, ownEndpoints: [EtcdEndpoint], logger: Logger) {
        self.trust = trust
        self.logger = logger
        let directory = CredentialsDirectory(dataDirectory: dataDirectory)
        self.directory = directory
        endpoints = Self.dialled(ownEndpoints)
        let earlier = try? directory.cluster()
        members = earlier?.machine == trust.machine ? earlier?.members ?? [] : []
    }

    /// Makes the empty directory, so that programs wait for the credentials and do not take the cluster for open.
    package static func announce(dataDirectory: String) {
        // A failure shows when the files are written.
        try? prepare(CredentialsDirectory(dataDirectory: dataDirectory))
    }

    /// Runs until it is cancelled.
    package func run() async {
        await withDiscardingTaskGroup { group in
            group.addTask { [trust] in for await _ in trust.changes { await self.refreshAndReport() } }
            group.addTask {
                while (try? await Task.sleep(for: Self.checkInterval)) != nil { await self.refreshAndReport() }
            }
            group.addTask { await self.followMembers() }
        }
    }

    /// Writes the files that are missing or out of date. `cluster.json` is last, because programs wait for it.
    package func refresh(at now: Date = Date()) throws {
        try Self.prepare(directory)
        let membership = trust.membership
        try publish(Array(membership.trusted.pem.utf8), as: directory.authoritiesFile)
        let mayIssue = membership.keyring != nil && !trust.isRevoked(.machine(trust.machine))
        let isForUnits = directory.isWellKnown
        for program in Identity.Program.allCases {
            guard mayIssue else {
                unlink(directory.file(of: program))
                continue
            }
            // A cluster for development must not give its keys to the machine's services.
            let reader = isForUnits ? program.userName.flatMap(LocalUser.id(of:)) : nil
            try renew(program, membership, reader: reader, at: now)
        }
        let cluster = LocalCluster(
            machine: trust.machine, stage: membership.stage, endpoints: endpoints.map(\.url), members: members,
            revoked: trust.revocations.keys.sorted())
        try publish(TrustJSON.bytes(of: cluster), as: directory.clusterFile)
    }

    private func refreshAndReport() {
        do {
            try refresh()
            lastFailure = nil
        } catch {
            guard lastFailure != "\(error)" else { return }
            lastFailure = "\(error)"
            logger.warning("cannot write the programs' credentials", metadata: ["error": "\(error)"])
        }
    }

    private func renew(_ program: Identity.Program, _ membership: MachineTrust.Membership, reader: uid_t?, at now: Date)
        throws
    {
        let path = directory.file(of: program)
        // Only the analytics serves a port with this certificate.
        let hosts = program == .analytics ? membership.certificate.hosts : []
        if let last = written[program], !last.certificate.isDue(at: now), last.version == membership.version,
            last.hosts == hosts, last.reader == reader, access(path, F_OK) == 0
        {
            return
        }
        let key = try PrivateKey()
        let certificate = try trust.issue(to: program, key: key.publicKey, hosts: hosts, at: now).certificate
        // Set the permissions on a draft, so that the program can read the file as soon as it has its final name.
        let draft = path + ".next"
        try AtomicFile.replace(draft, with: Array((certificate.pem + key.pem).utf8), isDurable: true)
        if let reader, !LocalUser.allow(reader, toRead: draft) {
            let reason = String(cString: strerror(errno))
            logger.warning(
                "cannot let a program's user read its credentials; use a file system with ACLs, or gulpd.service",
                metadata: ["file": "\(path)", "error": "\(reason)"])
        }
        guard rename(draft, path) == 0 else { throw Failure("replace", path) }
        written[program] = Written(certificate: certificate, version: membership.version, hosts: hosts, reader: reader)
    }

    private func publish(_ bytes: [UInt8], as path: String) throws {
        guard FileManager.default.contents(atPath: path) != Data(bytes) || !Self.isOwn(path) else { return }
        try AtomicFile.replace(path, with: bytes, mode: 0o644, isDurable: true)
    }

    /// Notes the members' URLs, by which programs recognise the endpoints of this cluster.
    private func followMembers() async {
        var options = EtcdClientOptions()
        options.tls = trust.clientTLS
        options.isInBackground = true
        guard let client = try? EtcdClient(endpoints: Array(endpoints.prefix(1)), options: options) else { return }
        var pause = Duration.zero
        while (try? await Task.sleep(for: pause)) != nil {
            let listed = (try? await client.members(isLinearizable: false)) ?? []
            // A member that has not started yet has no client URLs.
            let isComplete = !listed.isEmpty && listed.allSatisfy { !$0.clientURLs.isEmpty }
            pause = isComplete ? Self.membersInterval : min(pause + .milliseconds(250), Self.membersInterval)
            guard !listed.isEmpty else { continue }
            members = listed.flatMap(\.clientURLs).sorted()
            refreshAndReport()
        }
        await client.close()
    }

    /// Returns the endpoints with TLS, each once. Loopback is first, because it outlasts a change of address.
    private static func dialled(_ endpoints: [EtcdEndpoint]) -> [EtcdEndpoint] {
        let all = endpoints.filter { $0.socketPath == nil }.map {
            EtcdEndpoint(
                host: ["0.0.0.0", "::"].contains($0.host) ? "127.0.0.1" : $0.host, port: $0.port, usesTLS: true)
        }
        var seen: Set<EtcdEndpoint> = []
        return (all.filter(\.isLoopback) + all).filter { seen.insert($0).inserted }
    }

    private static func prepare(_ directory: CredentialsDirectory) throws {
        let path = directory.path
        guard mkdir(path, 0o755) == 0 || errno == EEXIST else { throw Failure("create", path) }
        // Do not follow a symbolic link, which could redirect root's writes anywhere.
        let folder = open(path, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC)
        guard folder >= 0 else { throw Failure("open the directory", path) }
        defer { close(folder) }
        if !isOwn(path), fchown(folder, geteuid(), getegid()) != 0 { throw Failure("take over", path) }
        var status = stat()
        if fstat(folder, &status) == 0, status.st_mode & 0o777 != 0o755 { fchmod(folder, 0o755) }
        // The programs' users must pass through the data directory. The member's data and the keyring stay closed.
        let parent = path + "/.."
        if directory.isWellKnown, stat(parent, &status) == 0, status.st_mode & 0o011 != 0o011 {
            chmod(parent, status.st_mode & 0o7777 | 0o011)
        }
    }

    private static func isOwn(_ path: String) -> Bool {
        var status = stat()
        return lstat(path, &status) == 0 && status.st_uid == geteuid()
    }

    private struct Failure: Error, CustomStringConvertible {
        let description: String

        init(_ action: String, _ path: String, _ number: CInt = errno) {
            description = "cannot \(action) \(path): \(String(cString: strerror(number)))"
        }
    }
}

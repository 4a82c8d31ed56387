// # MachineBoot: all that a machine needs to become a node
//
// ```
//   PoolMachine ──▶ MachineBoot ──▶ user data ──▶ cloud-init ──▶ boot.sh: fetch, check, gulp-setup, gulp-join
//                    │       └────▶ a join URL for one use             │
//               PackageFolder ────▶ PackageServer ◀────── HTTP ────────┘
// ```
//
// All shell code is in `Files`, and setup.sh there is also the package's `gulp-setup`. `BootScript` and `UserData` are pure.
// The user data names each package's digest, so packages may travel by plain HTTP. `PackageTrust` decides whose packages a cluster takes.
// The manual is docs/operate/booting.md and setup.md, and docs/contributing/decisions/clouds.md and docs/contributing/decisions/clusters.md give
// the reasons.
import Certificates
import CloudModel
import EtcdClient
import Foundation
import HostPort
import LaunchModel
import Logging
import Trust

/// Makes the user data of an engine's machines, and serves their packages.
package actor MachineBoot {
    /// The place of the packages on every machine that runs an engine.
    package static let standardFolder = "/var/lib/megam/packages"
    /// The extra lifetime of a machine's join ticket. The ticket is issued before the cloud has created the machine, so it
    /// must outlast the time that the machine has to join.
    private static let ticketGraceSeconds = 600

    /// The user data of a machine that has not joined yet, cut at the secret of its join URL.
    private struct KeptUserData: Record {
        var parts: [String]
    }

    private let folder: PackageFolder
    private let logger: Logger
    /// By this machine's address. Each task gives the port.
    private var servers: [String: Task<Int, any Error>] = [:]

    /// Opens no file and no port yet.
    package init(packageFolder: String, logger: Logger) {
        folder = PackageFolder(packageFolder)
        self.logger = logger
    }

    /// Returns a machine's user data, and in a secure cluster the id of its join URL.
    ///
    /// Every engine returns the same bytes for this name until ``release(_:by:)``, because some clouds refuse a repeated
    /// creation whose parameters differ. Each call begins the URL's lifetime again.
    ///
    /// - Parameter architecture: that of the machine's size; nil if the cloud does not say.
    /// - Throws: ``CloudError`` if a person must act; else the errors of the store and its authority.
    package func userData(
        for machine: PoolMachine, joinSeconds: Int, cloud: Cloud.Kind? = nil, architecture: String? = nil,
        by client: EtcdClient
    ) async throws -> (text: String, ticket: String?) {
        let key = CloudKeys.userData(machine.name)
        var kept = try await client.get(.key(key)).first
        // The packages come first, so that a pool without them leaves no ticket behind.
        let packages = kept == nil ? try folder.packages(of: machine, architecture: architecture) : []
        let url = try await joinURL(for: machine, joinSeconds: joinSeconds, client)
        if kept == nil {
            let text = try await compose(machine, packages, url, joinSeconds: joinSeconds, cloud: cloud, client)
            let record = KeptUserData(parts: url.map { text.components(separatedBy: $0.secret.text) } ?? [text])
            let keeping = Transaction.if(.isAbsent(key)).then(.put(key, record.json)).else(.get(.key(key)))
            kept = try await client.commit(keeping, mayRepeat: true).get(0)?.first
            if kept == nil { return (text, url?.secret.id) }
        }
        let parts = try KeptUserData(json: kept?.value ?? []).parts
        return (parts.joined(separator: url?.secret.text ?? ""), url?.secret.id)
    }

    /// Deletes a machine's join URL and its kept user data, if it has them. Call it when the machine has joined or is gone.
    package func release(_ machine: String, by client: EtcdClient) async throws {
        do { _ = try await client.ask(MachineTicketCall.delete(name: machine)) } catch TrustRefusal.notSecure {}
        try await client.delete(.key(CloudKeys.userData(machine)))
    }

    /// Returns a line of shell that makes a person's own server a worker. The server fetches its packages from this process.
    ///
    /// - Parameter makeURL: makes the join URL. It is not called if the packages are missing.
    /// - Throws: ``CloudError`` if a person must act; else the errors of the store and of `makeURL`.
    package func joinLine(
        for name: String, at address: String?, asVoter: Bool, by client: EtcdClient,
        makeURL: @Sendable () async throws -> JoinURL
    ) async throws -> String {
        var script = BootScript(ofServer: name, at: address ?? "", isVoter: asVoter, patienceSeconds: 600)
        script.joinsGateways = asVoter
        let packages = try folder.packages(for: script.services)
        let places = try await sources(near: client.voterEndpoints())
        let url = try await makeURL()
        return ShellLine.running(try script.joining(url.text, packages: packages, from: places))
    }

    /// Opens the port of the packages, unless it is open or they are at a URL. Machines of an earlier leader may wait for it.
    package func servePackages(by client: EtcdClient) async {
        guard servers.isEmpty else { return }
        do { _ = try await sources(near: client.voterEndpoints()) } catch {
            if !Task.isCancelled { logger.warning("cannot serve the packages", metadata: ["error": "\(error)"]) }
        }
    }

    /// Returns nil in an open cluster.
    private func joinURL(for machine: PoolMachine, joinSeconds: Int, _ client: EtcdClient) async throws -> JoinURL? {
        var labels = machine.nodeLabels
        labels["zone"] = machine.zone ?? labels["zone"]
        let lifetime = Double(joinSeconds) + Double(Self.ticketGraceSeconds)
        let call = MachineTicketCall.issue(
            name: machine.name, role: machine.template.mayVote ? .voter : .worker, labels: labels,
            lifetimeSeconds: min(lifetime, MachineTicketCall.longestLifetime))
        do { return try await JoinURL(client.ask(call).first?.url ?? "") } catch TrustRefusal.notSecure { return nil }
    }

    private func compose(
        _ machine: PoolMachine, _ packages: [PackageFile], _ url: JoinURL?, joinSeconds: Int, cloud: Cloud.Kind?,
        _ client: EtcdClient
    ) async throws -> String {
        let voters = try await client.voterEndpoints()
        guard url != nil || !voters.contains(where: \.usesTLS) else {
            throw CloudError(
                .setting, "of the store's TLS", detail: "nobody gives a new machine its certificates",
                advice: "convert the cluster by gulpctl secure")
        }
        let addresses = voters.map { HostAndPort(host: $0.host, port: $0.port).description }
        let script = BootScript(
            name: machine.name, zone: machine.zone,
            // The URL has the labels, but the agent must know at its start whether it is an ingress node.
            labels: machine.nodeLabels.filter { url == nil || $0.key == NodeRecord.doorLabel },
            services: machine.template.services, patienceSeconds: joinSeconds,
            // In an open cluster any machine may become a voter.
            mayVote: machine.template.mayVote || url == nil, joinsGateways: url != nil && machine.template.servesPage,
            cloud: cloud)
        let text = try await script.joining(
            url?.text ?? addresses.joined(separator: ","), packages: packages, from: sources(near: voters))
        let keys = try await client.sshKeys(for: machine, isSecure: url != nil)
        let creator = try await client.stored(AuthorizedKeys.self, at: CloudKeys.creatorKey)
        let data = try UserData(hostName: machine.name, script: text, sshKeys: keys, rootKeys: creator?.lines ?? [])
        if data.omittedKeys > 0 {
            logger.warning(
                "not all SSH keys fit into a machine's user data; remove some, or use ed25519 keys",
                metadata: ["machine": "\(machine.name)", "omitted": "\(data.omittedKeys)"])
        }
        return data.text
    }

    /// This engine comes first. The voters follow, because one of their engines serves the packages if it takes the lead.
    private func sources(near voters: [EtcdEndpoint]) async throws -> PackageSources {
        if let url = try folder.url() { return .url(url) }
        let host = try await PackageServer.ownAddress(towards: voters.map(\.host))
        let server = servers[host] ?? Task { [folder] in try await PackageServer.listen(at: host, serving: folder) }
        let isNew = servers.updateValue(server, forKey: host) == nil
        let own: HostAndPort
        do { own = try await HostAndPort(host: host, port: server.value) } catch {
            servers[host] = nil
            throw error
        }
        if isNew { logger.info("serving the packages", metadata: ["folder": "\(folder.path)", "listen": "\(own)"]) }
        var addresses = [own]
        // An engine and a gateway on one machine serve the same folder. Firewalls admit only the one at the standard port.
        for candidate in [host] + voters.map(\.host) {
            let address = HostAndPort(host: candidate, port: PackageServer.standardPort)
            if !addresses.contains(address) { addresses.append(address) }
        }
        return .engines(addresses)
    }
}

extension MachineBoot {
    /// Returns the script by which one machine installs the packages of ``standardFolder``, and founds a secure cluster.
    /// Root runs it with `sh`, as often as it takes.
    package static func foundingScript(
        name: String, pool: String, zone: String?, template: MachineTemplate, cloud: Cloud.Kind? = nil,
        founding: Founding
    ) throws(CloudError) -> String {
        var labels = template.labels
        labels[NodeRecord.poolLabel] = pool
        return try BootScript(
            name: name, zone: zone, labels: labels, services: template.services, patienceSeconds: 300, mayVote: true,
            cloud: cloud
        )
        .founding(founding)
    }

    /// Refuses the labels that `gulp-join --labels` would refuse.
    package static func check(labels: [String: String]) throws(CloudError) {
        for (key, value) in labels.sorted(by: { $0.key < $1.key })
        where key.isEmpty || !(key + value).hasOnlyLettersDigits(and: "._/:@+-") {
            throw CloudError(
                .setting, "--label", detail: "\(key)=\(value)",
                advice: "write KEY=VALUE with only letters, digits and . _ / : @ + -")
        }
    }

    /// Returns the boot script's own lines in a console's output, or else its last lines. None has a join URL's secret.
    package static func findings(inConsole console: String) -> [String] {
        let lines = console.suffix(1 << 20).split(whereSeparator: \.isNewline)
        let own = lines.compactMap { line -> Substring? in
            let starts = BootScript.marks.compactMap { line.firstRange(of: $0)?.lowerBound }
            return starts.min().map { line[$0...] }
        }
        return (own.isEmpty ? lines.suffix(10) : own.suffix(3)).map { line in
            let scalars = JoinURL.hidingSecrets(in: String(line)).unicodeScalars.prefix(600)
            return String(String.UnicodeScalarView(scalars.filter { $0.properties.generalCategory != .control }))
        }
    }
}

extension CloudKeys {
    /// A machine's user data without its secret, from the first request until the machine has joined.
    package static func userData(_ machine: String) -> String { KeyKind.userData.key(machine) }
}

extension PoolMachine {
    /// The template's labels cannot replace those of the pool and the reservation.
    fileprivate var nodeLabels: [String: String] {
        var labels = template.labels
        labels[NodeRecord.poolLabel] = pool
        labels[Reservation.label] = reservation?.description
        return labels
    }
}

extension EtcdClient {
    fileprivate func voterEndpoints() async throws -> [EtcdEndpoint] {
        try await members().filter { !$0.isLearner }.flatMap(\.clientURLs).compactMap { try? EtcdEndpoint($0) }
            .filter { $0.socketPath == nil }
    }

    /// A login is root, and can take the node's key. So in a secure cluster an organisation needs the permission `root`.
    fileprivate func sshKeys(for machine: PoolMachine, isSecure: Bool) async throws -> [String] {
        var organisations = [Ownership.standard]
        if let assembly = machine.reservation?.assembly, !machine.template.mayVote,
            let owner = try await stored(Ownership.self, at: Keys.organisation(assembly))?.organisation
        {
            organisations.append(owner)
        }
        var lines = try await stored(AuthorizedKeys.self, at: CloudKeys.sshKeysOfAdmins)?.lines ?? []
        for name in organisations {
            let rules = try await stored(OrganisationRules.self, at: Keys.rules(of: name))
            guard !isSecure || rules?.permissions.allows(.root) == true else { continue }
            lines += try await stored(AuthorizedKeys.self, at: CloudKeys.sshKeys(name))?.lines ?? []
        }
        return lines
    }

    /// A damaged record counts as absent, which grants nothing.
    fileprivate func stored<Value: Record>(_ type: Value.Type, at key: String) async throws -> Value? {
        try await get(.key(key)).first.flatMap { try? Value(json: $0.value) }
    }
}

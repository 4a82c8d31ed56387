import EtcdClient
import Logging
import Proxy
import Storage
import Transport
import Trust
import Waiting

/// Runs this gulpd's part of the store, and switches between its two roles.
///
///     data, or a place among the founders ──► member ───────── removed, or damaged ───────────► proxy ◄── a running cluster
///                                                ▲                                                │
///                                                └────── the member list names its address ───────┘
struct StoreRoles: Sendable {
    enum Role {
        /// After a promotion, the proxy goes on serving the connections that it has.
        case member(Member, formerProxy: ProxyServer? = nil)
        /// The note names a member if that member's data is damaged and still in place.
        case proxy(ClusterNote)
    }

    let configuration: MemberConfiguration
    let durability: RaftLog.Durability
    let logger: Logger
    /// Called whenever a role has begun to listen for clients.
    let onListening: @Sendable (_ isProxy: Bool) -> Void
    /// Stops this gulpd in order, and starts it again.
    let restart: @Sendable () -> Void
    /// The stage of the machine's trust when the listeners were made.
    let startStage: Stage?
    let clients: OwnClients
    /// The options with which the peer ports of other machines are asked.
    let peerOptions: PeerTransport.Options

    /// The pause after the store has refused this gulpd's credentials. It is long because only a person can fix them, and
    /// each attempt with a wrong password costs a member a bcrypt hash.
    private static let pauseAfterRefusal = Duration.seconds(10)

    /// - Throws: if a file of the credentials or of TLS cannot be used.
    init(
        configuration: MemberConfiguration, durability: RaftLog.Durability, logger: Logger,
        onListening: @escaping @Sendable (_ isProxy: Bool) -> Void, restart: @escaping @Sendable () -> Void
    ) throws {
        self.configuration = configuration
        self.durability = durability
        self.logger = logger
        self.onListening = onListening
        self.restart = restart
        startStage = configuration.trust?.stage
        clients = OwnClients(try configuration.clientAccess(), dialsOnlyTLS: configuration.dialsOnlyTLS, logger: logger)
        peerOptions = try configuration.peerOptions(logger: logger)
    }

    var directory: DataDirectory {
        DataDirectory(
            configuration.dataDirectory, walDirectory: configuration.logDirectory, hasAgent: configuration.agent != nil)
    }

    /// Ends only by an error: `CancellationError` after an orderly stop, `MemberError.removed` if a person removed a
    /// member without an agent, or a failure. A failed member is not stopped, because that could wait for the failed thread.
    func run() async throws {
        // Discovery may wait for long, and the service manager counts this gulpd as started meanwhile.
        let watchdog = Task { await ServiceNotice.feedWatchdog() }
        let credentials = Task { await keepProgramsCredentials() }
        defer { credentials.cancel() }
        var role = try await firstRole()
        watchdog.cancel()
        while true {
            switch role {
            case .member(let member, let proxy): role = .proxy(try await serve(as: member, beside: proxy))
            case .proxy(let note): role = try await serveAsProxy(note)
            }
        }
    }

    func startMember(_ configuration: MemberConfiguration) async throws -> Member {
        let member = try await Member.start(configuration, durability: durability, logger: logger)
        // This comes after the start, which takes the directory's lock, and whose refusals must change nothing.
        do { try directory.arrangeAroundMember() } catch {
            logger.warning(
                "cannot move cluster.json or set-aside; etcdutl refuses a directory in which they lie beside member",
                metadata: ["reason": "\(error)"])
        }
        return member
    }

    private func firstRole() async throws -> Role {
        try await convertEtcdData()
        var note = try directory.loadNote(canSearch: canSearch)
        let stored = try? MemberStorage.storedIdentity(dataDirectory: directory.path)
        // A restore has put a member of a new cluster here.
        if let stored, stored.clusterID != note?.cluster.rawValue { note = nil }
        if let note, note.role == .replaced { return .proxy(try setDataAside(note)) }
        if let note, let next = try await leavingForRestore(note) { return .proxy(next) }
        if directory.holdsMember, let role = try await resumeMember(note, stored) { return role }
        if let note, note.role == .proxy { return .proxy(note) }
        if let trust = configuration.trust { return try await findFirstCluster(admittedAs: trust) }
        return try await findFirstCluster()
    }

    /// Returns nil if the member's creation was interrupted, so that it must find its cluster once more.
    private func resumeMember(_ note: ClusterNote?, _ stored: MemberIdentity?) async throws -> Role? {
        // Prefer the stored identity to the note, which may still name an earlier member of this machine.
        var own = stored.map { ClusterNote(of: $0) } ?? note
        if let note, note.member == own?.member { own = note } else { own?.endpoints = note?.endpoints ?? [] }
        if let note, [.damaged, .outdated].contains(note.role), note.member?.rawValue == stored?.memberID.rawValue,
            !configuration.membership.forcesNewCluster
        {
            if let role = await rebuilding(note, damage: "see the log of the last run") { return role }
            if let next = try await rejoining(own) { return .proxy(next) }
            guard note.role == .damaged else {
                throw ConfigurationError(
                    "the data in \(directory.path) is an older copy, and self-repair is off or has no majority; start the other "
                        + "members, or replace this one. If the newest data is back, delete the file \(directory.notePath)"
                )
            }
        }
        do {
            return .member(try await startMember(configuration))
        } catch MemberError.notFounded {
            return nil
        } catch MemberError.removed {
            if let next = try await rejoining(own) { return .proxy(next) }
            return .proxy(try await leaveMembership(own))
        } catch let error as StorageError where error.kind == .locked || error.kind == .system {
            throw error
        } catch {
            let isQuarantined = if case MemberError.quarantined = error { true } else { false }
            if let note, isQuarantined || (error as? StorageError)?.isDamage == true,
                let role = await rebuilding(note, damage: "\(error)")
            {
                return role
            }
            guard let next = try await rejoining(own) else { throw error }
            return .proxy(next)
        }
    }

    /// Runs `body` with a client of the usable endpoints, and throws if there is none.
    func withClient<Value>(of endpoints: [String], _ body: (EtcdClient) async throws -> Value) async throws -> Value {
        try await clients.withClient(of: endpoints, body)
    }

    /// Repeats `work` while it is needed, until the task is cancelled. An error is logged when it differs from the last one.
    func keepDoing(
        _ subject: String, every pause: Duration, while isNeeded: () -> Bool = { true }, _ work: () async throws -> Void
    ) async {
        var wasRefused = false
        // The pause does not grow, because some work holds a watch for days, and ends only by an error.
        await ControlLoop(to: subject, logger: logger, retries: pause...pause, quietFailures: 0).run {
            if exchange(&wasRefused, with: false) { try await Task.sleep(for: Self.pauseAfterRefusal) }
            guard isNeeded() else { return .stop }
            do { try await work() } catch {
                wasRefused = error.isRefusalOfAccess
                throw error
            }
            return .after(pause)
        }
    }

    func announceReadiness(_ metadata: Logger.Metadata) {
        logger.info("ready to serve client requests", metadata: metadata)
        ServiceNotice.ready()
    }
}

extension MemberConfiguration {
    /// The addresses at which this process reaches its own member or proxy: the plain ones, or else those with TLS.
    package var localEndpoints: [EtcdEndpoint] {
        let plain = listenClientURLs.filter { $0.scheme == .http }
        return (plain.isEmpty ? listenClientURLs.filter { $0.scheme == .https } : plain).map { url in
            var host = url.host
            if ["0.0.0.0", "::"].contains(host) {
                // A certificate is valid for the advertised host, but not always for loopback.
                let advertised = advertiseClientURLs.first { $0.scheme == .https && $0.port == url.port }
                host = (url.scheme.isSecure ? advertised?.host : nil) ?? "127.0.0.1"
            }
            return EtcdEndpoint(host: host, port: url.port, usesTLS: url.scheme.isSecure)
        }
    }
}

import AgentCore
import BackupBucket
import Certificates
import Controllers
import Digests
import FairShares
import GRPC
import HostPort
import LaunchModel
import LocalNode
import MessageQueues
import NIOCore
import NIOPosix
import Synchronization
import Trust
import Waiting

/// Serves `queues`, `events` and `lifecycle` under `/KEY/ASSEMBLY/` to the node's components, and leads them to their archives.
///
/// Runs outlive the agent with these URLs in their environment, so the port and the keys' secret are saved.
final class ComponentPort: Sendable {
    private struct Note: Record {
        var secret = randomHexName() + randomHexName()
        /// New runs get the last one. Earlier ones were in use at some start, and older runs may still name them.
        var ports: [Int]
        /// The isolation rules let a trial copy call only this port, so a URL of production in its data leads nowhere. nil
        /// until the node's first copy.
        var copyPort: Int?
    }

    /// Linux gives outgoing connections higher ports, so none of them takes this one while gulpd restarts.
    private static let range = 28_100...29_999
    private static let mostPorts = 4

    private let context: NodeContext
    private let archives: ArchiveFront?
    private let shares = Shares(each: 2_048, assured: 32)
    private let host: String
    private let path: String
    private let note: Mutex<Note>
    /// Whether a run may have a URL with one of the noted ports.
    private let isNamed: Atomic<Bool>
    private let isWantedByCopy = Atomic<Bool>(false)
    private let wishes = Wakeup()

    /// - Parameter firstChoice: the port to try if none is saved.
    init(_ context: NodeContext, archives: ArchiveFront? = nil, firstChoice: Int = .random(in: ComponentPort.range)) {
        self.context = context
        self.archives = archives
        host = context.configuration.listenHost
        path = Self.path(in: context.data)
        let saved = Self.read(path)
        note = Mutex(saved ?? Note(ports: [firstChoice]))
        isNamed = Atomic(saved != nil)
    }

    /// The ports that the runs' URLs may name.
    var numbers: [Int] { note.withLock { $0.ports } + numbersForCopies }

    /// The ports that the URLs of trial copies name. No other run's URL has one of them.
    var numbersForCopies: [Int] {
        let port: Int? = note.withLock { $0.copyPort }
        return port.map { [$0] } ?? []
    }

    /// Returns when trial copies have their port.
    func openForCopies() async throws {
        guard numbersForCopies.isEmpty else { return }
        isWantedByCopy.store(true, ordering: .sequentiallyConsistent)
        wishes.signal()
        let isOpen = try await poll(every: .milliseconds(20), atMost: .seconds(15)) { !numbersForCopies.isEmpty }
        guard isOpen else { throw AgentError("the port for the queues of trial copies is not open; see gulpd's log") }
    }

    /// Returns the base of a run's URLs.
    func url(of run: RunKey, at host: String) -> String {
        let (address, assembly) = (address(for: run, at: host), run.instance.assembly)
        guard let trust = context.configuration.trust, trust.stage >= .encrypted else {
            return "http://\(address)/\(key(of: assembly))/\(assembly)"
        }
        return "https://\(address)/\(key(of: run.instance, token: run.token))/\(assembly)"
    }

    /// Returns the variables by which a run reaches its archive in the cluster's bucket.
    func archiveVariables(of run: RunKey, at host: String) -> [String: String] {
        [
            "MEGAM_ARCHIVE_URL": "https://\(address(for: run, at: host))/\(ArchiveFront.bucket)",
            "MEGAM_ARCHIVE_KEY": key(of: run.instance, token: run.token),
        ]
    }

    private func address(for run: RunKey, at host: String) -> HostAndPort {
        if run.instance.trial != nil { return HostAndPort(host: host, port: numbersForCopies.first ?? 0) }
        isNamed.store(true, ordering: .sequentiallyConsistent)
        return HostAndPort(host: host, port: note.withLock { $0.ports.last ?? 0 })
    }

    /// Serves until the task is cancelled.
    func run() async {
        var options = RPCServerOptions()
        let mostBodyBytes = options.maxHTTPBodyBytes
        options.maxHTTPBodyBytes = ArchiveRequest.mostBodyBytes
        options.prepareTransport = { try $0.pipeline.syncOperations.addHandler(HangUp()) }
        let group = MultiThreadedEventLoopGroup.singleton
        let made = try? await RPCServer(group: group, methods: [], options: options) { _ in
            let service = WebService(mostRequests: 8_192) { request in
                guard request.body.count <= mostBodyBytes else { throw WebReply(413, error: "the body is too large") }
                return try await self.answerWhileAdmitted(request)
            }
            service.divert = { exchange in
                guard let archives = self.archives, ArchiveFront.takes(exchange) else { return false }
                archives.handle(exchange, of: self.run(withKey: ArchiveFront.key(in: exchange)))
                return true
            }
            return service
        }
        // The runs from the time when the cluster was open have plain URLs, until the last of them has ended.
        guard let server = made, let security = try? context.portSecurity(acceptsPlainBefore: .secure) else {
            return context.logger.error("cannot serve the components' queues")
        }
        var open: Set<Int> = []
        var saved = Self.read(path)
        var wasTold = false
        var isOpenForCopies = false
        await context.controllers.loop(.queues, wakeup: wishes, retries: .seconds(1) ... .seconds(2)).run {
            let failure = await listen(server, security, open: &open)
            if !isOpenForCopies { isOpenForCopies = await listenForCopies(server, security) }
            let current = note.withLock { $0 }
            if saved != current { try replaceFile(path, current.json, isDurable: true) }
            saved = current
            guard let failure else { return .after(.seconds(86_400)) }
            if open.isEmpty { throw AgentError(failure) }
            // Another program may keep an earlier port for good. New runs get the open one, so that is no incident.
            if !exchange(&wasTold, with: true) {
                context.logger.warning(
                    "components may not reach their queues; trying again", metadata: ["error": "\(failure)"])
            }
            return .after(.seconds(1))
        }
        // Long polls would hold up the end, and every request can be repeated.
        await server.shutdown(deadline: .milliseconds(100))
    }

    /// Opens the noted ports, and a further one if none is free. Returns why a noted port is not open.
    private func listen(_ server: RPCServer, _ security: RPCSecurity, open: inout Set<Int>) async -> String? {
        var failure: String?
        for port in note.withLock({ $0.ports }) where !open.contains(port) {
            do {
                try await server.listen(host: host, port: port, security: security)
                open.insert(port)
            } catch { failure = "cannot listen on \(host):\(port): \(error)" }
        }
        for _ in 0..<10 where open.isEmpty {
            let address = try? await server.listen(host: host, port: .random(in: Self.range), security: security)
            if let port = address?.port { open.insert(port) }
        }
        note.withLock { note in
            guard !open.contains(note.ports.last ?? 0), let port = open.first else { return }
            // Trying a needless port again would take it from its program when that restarts.
            if !isNamed.load(ordering: .sequentiallyConsistent) { (note.ports, failure) = ([], nil) }
            note.ports = note.ports.filter { $0 != port }.suffix(Self.mostPorts - 1) + [port]
        }
        return failure
    }

    /// Opens the port of trial copies if one has asked for it, and returns whether it is open.
    ///
    /// A noted port that another program has taken is given up, because the isolation rules would let copies call that
    /// program.
    private func listenForCopies(_ server: RPCServer, _ security: RPCSecurity) async -> Bool {
        let known: Note = note.withLock { $0 }
        let isWanted = isWantedByCopy.load(ordering: .sequentiallyConsistent)
        guard isWanted || known.copyPort != nil else { return false }
        var candidates: [Int] = (0..<10).map { _ in Int.random(in: Self.range) }
        if let noted = known.copyPort { candidates.insert(noted, at: 0) }
        for port in candidates where !known.ports.contains(port) {
            guard (try? await server.listen(host: host, port: port, security: security)) != nil else { continue }
            note.withLock { $0.copyPort = port }
            return true
        }
        note.withLock { $0.copyPort = nil }
        context.logger.warning("cannot open a port for the queues of trial copies", metadata: ["host": "\(host)"])
        return false
    }

    /// A long poll must not outlast its run, or it would take a message from the run's successor.
    private func answerWhileAdmitted(_ request: WebRequest) async throws -> WebReply {
        let refusal = WebReply(403, error: "use the URL in MEGAM_QUEUES or MEGAM_EVENTS")
        guard request.path.count >= 3 else { throw refusal }
        let isOldKeyValid = context.configuration.trust.map { $0.stage < .secure } ?? true
        if isOldKeyValid, isKey(request.path[0], of: request.path[1]) {
            return try await answer(request, for: "assembly \(request.path[1])", launch: 0)
        }
        guard let (instance, token) = run(of: request), instance.assembly == request.path[1] else { throw refusal }
        // A run that is still ending may have outlasted its launch, and the name may be another organisation's by now.
        let (holder, launch) = (context.shareholder(of: instance), try await launch(of: instance))
        guard launch <= token else { throw refusal }
        return try await withThrowingTaskGroup(of: WebReply.self) { group in
            group.addTask { try await self.answer(request, for: holder, launch: launch) }
            group.addTask { [context] in
                try await poll(every: .seconds(1), pausingFirst: true) { context.openRuns[instance] != token }
                throw refusal
            }
            defer { group.cancelAll() }
            return try await group.next() ?? refusal
        }
    }

    /// Returns the first revision of the present launch of an instance's name; the largest number if there is none.
    private func launch(of instance: InstanceID) async throws -> Int64 {
        if let launch = context.launch(of: instance) { return launch }
        return try await context.client.get(.key(Keys.specification(instance.assembly))).first?.createRevision ?? .max
    }

    /// Returns the open run that the URL's key, the run token or the certificate belongs to.
    private func run(of request: WebRequest) -> (instance: InstanceID, token: Int64)? {
        if let run = run(withKey: request.path[0]) { return run }
        let runs = context.openRuns
        let caller = context.caller(certified: request.holder, token: request.authorization)
        return context.runningInstance(of: caller).flatMap { instance in runs[instance].map { (instance, $0) } }
    }

    private func run(withKey given: String) -> (instance: InstanceID, token: Int64)? {
        guard let instance = InstanceID(given.drop { $0 != "~" }.dropFirst()), let token = context.openRuns[instance],
            Digest.isEqualInConstantTime(given, key(of: instance, token: token))
        else { return nil }
        return (instance, token)
    }

    /// The key of one assignment. It starts with the assembly's, which reports hide.
    private func key(of instance: InstanceID, token: Int64) -> String {
        "\(key(of: instance.assembly))\(key(of: "\(instance)/\(token)"))~\(instance)"
    }

    /// - Parameter launch: the caller sees no event from before this revision.
    private func answer(_ request: WebRequest, for holder: String, launch: Int64) async throws -> WebReply {
        guard let slot = shares.take(for: holder) else {
            throw WebReply(503, error: "too many requests are open; try again")
        }
        defer { slot.hold() }
        let (assembly, rest) = (request.path[1], Array(request.path[3...]))
        switch request.path[2] {
        case "queues":
            return try await QueueRoutes(request: request, queues: MessageQueues(context.client, assembly: assembly))
                .answer(rest)
        case "events" where rest.isEmpty:
            return try await EventRoutes.answer(request, assembly: assembly, since: launch, context.client)
        case "lifecycle":
            return try await LifecycleRoutes(client: context.client, assembly: assembly).answer(request, rest)
        default: throw WebReply(404, error: "use the URL in MEGAM_QUEUES or MEGAM_EVENTS")
        }
    }

    /// Returns half of an HMAC of the assembly's name.
    private func key(of assembly: String) -> String { Self.key(of: assembly, secret: note.withLock { $0.secret }) }

    static func savedKey(of assembly: String, in data: DataDirectory) -> String? {
        read(path(in: data)).map { key(of: assembly, secret: $0.secret) }
    }

    private static func path(in data: DataDirectory) -> String { "\(data.path)/messaging" }

    private static func key(of assembly: String, secret: String) -> String {
        Digest.hmacSHA256(of: assembly, key: secret).prefix(16).hexadecimal
    }

    private func isKey(_ given: String, of assembly: String) -> Bool {
        Digest.isEqualInConstantTime(given, key(of: assembly))
    }

    private static func read(_ path: String) -> Note? {
        guard let bytes = try? readSmallFile(path), let note = try? Note(json: bytes), !note.secret.isEmpty,
            note.ports.allSatisfy((1...65_535).contains)
        else { return nil }
        return note
    }
}

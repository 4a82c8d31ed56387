import HostPort
import IngressCore
import IngressModel
import LaunchModel
import LocalNode
import Logging
import Retry
import Synchronization
import Waiting

/// Keeps HAProxy running, and brings it and its files to the layout that the store asks for.
///
/// Commands come first and the files second, so a change is live before the disk is asked, and also on a full one.
struct Controller {
    private let context: NodeContext
    private let settings: IngressSettings
    private let proxy: HAProxy
    private let files: HAProxyFiles
    private let logs: RequestLogService.Logs

    private(set) var layout: Layout
    private var isSaved: Bool
    /// The worker may differ from ``layout``.
    private var mustReload: Bool
    /// The pid of the worker that ``layout`` and ``mustReload`` describe.
    private var worker: Int32?
    /// The TCP ports at which HAProxy listens already, so that they need no test.
    private var heldPorts: Set<Int>
    private var heldSixPorts: Set<Int>
    /// The disabled servers that HAProxy still has.
    private var dropped: Set<String> = []
    private var findings = Findings()
    private var pageCertificate: PageCertificate
    /// The names and the certificates' paths that have failed since the last look at the machine.
    private var unresolved: Set<String> = []
    private var unsaved: Set<String> = []
    private var problems: [Cause] = []
    /// The number of the ``StoreLink/News`` that ``layout`` follows, and when the machine is next asked about ports and
    /// names.
    private var followed = (number: 0, revision: Int64(0), until: ContinuousClock.now)
    /// The time of HAProxy's last reload. It starts as now, because the previous gulpd may have reloaded just before it
    /// exited.
    private var reloadedAt = ContinuousClock.now
    private var backOff = BackOff(first: .milliseconds(500), longest: .seconds(15))
    private var retryAt = ContinuousClock.now
    private var meter = TrafficMeter()
    private var measuredAt = ContinuousClock.now
    private var status: IngressStatus
    /// A dropped server may have requests under way. An earlier gulpd may have left one.
    private var mayBeBusy = true
    private var logReadAt = ContinuousClock.now

    private static let findingsLast: Duration = .seconds(10)
    /// A reload is quicker than more commands than this.
    private static let mostCommands = 1_000
    private static let mostProblems = 50
    private static let mostBusyTokens = 200

    init(_ context: NodeContext, settings: IngressSettings, proxy: HAProxy, logs: RequestLogService.Logs) {
        self.logs = logs
        self.context = context
        self.settings = settings
        self.proxy = proxy
        pageCertificate = PageCertificate(context.configuration.trust)
        files = HAProxyFiles(path: proxy.directory)
        (layout, isSaved) = files.load(settings)
        mustReload = !isSaved
        heldPorts = Set(layout.tcpPorts)
        heldSixPorts = Set(layout.sixPorts ?? [])
        // The node counts as serving until its first check shows otherwise, so that the engine waits for it.
        status = IngressStatus(
            revision: 0, isServing: true, httpPort: settings.http.port, httpsPort: settings.https.port)
    }

    /// Does what is due, and returns the ingress node's status.
    ///
    /// - Parameter news: nil while the store has not answered. HAProxy then serves the saved files.
    mutating func turn(towards news: StoreLink.News?) async -> IngressStatus {
        guard retryAt <= .now else { return status }
        var failure: [Cause] = []
        do {
            try await reconcile(news)
            backOff.reset()
        } catch {
            guard !Task.isCancelled else { return status }
            failure = [Cause.doorFailed(detail: "\(error)")]
            retryAt = .now + backOff.next()
            followed.until = .now
            context.routeTraffic = [:]
        }
        var all = Array((failure + problems).prefix(Self.mostProblems))
        for index in all.indices { all[index].node = context.configuration.nodeName }
        for problem in all where status.problems?.contains(problem) != true {
            context.logger.warning("\(problem.fact)")
        }
        let ports = worker == nil ? [] : heldPorts.sorted()
        context.routePorts = ports
        status.tcpPorts = ports.isEmpty ? nil : ports
        status.problems = all.isEmpty ? nil : all
        return status
    }

    private mutating func reconcile(_ news: StoreLink.News?) async throws {
        var processes = try await ensureRunning()
        let pem = pageCertificate.pem(for: news?.wishes.hosts.pageAddresses ?? [])
        if exchange(&findings.pageCertificate, with: pem) != pem { followed.number = 0 }
        if let news, news.number != followed.number || (followed.until <= .now && dependsOnMachine) {
            try await follow(news, processes)
        }
        if !isSaved {
            try await save()
            // systemd may have restarted HAProxy from the files before these.
            let wasUnknown = exchange(&mustReload, with: true)
            let commanded = processes.worker
            processes = try await ensureRunning()
            mustReload = wasUnknown || processes.worker != commanded
            files.setChanging(mustReload)
        }
        if mustReload {
            // Read the request log first: after the reload, a worker without connections exits at once, and its log is lost.
            await readLog(processes)
            processes = try await proxy.reload(processes)
            noteFresh(processes.worker)
            reloadedAt = .now
            context.logger.info("the ingress node has reloaded HAProxy")
        }
        status.thumbprint = layout.thumbprint
        // An old worker takes no commands, and passes one more request of each idle client to the servers that it knew.
        let isFollowed = processes.oldWorkers.isEmpty || reloadedAt + .seconds(Layout.keepAliveSeconds + 1) <= .now
        // Update the busy tokens before the revision. The engine stops a run that the reported revision has removed from the
        // routes, unless the same status lists that run as busy.
        if mayBeBusy {
            status.busyTokens = try await busyTokens(processes)
            mayBeBusy = status.busyTokens != nil || !isFollowed
        }
        if isFollowed { status.revision = followed.revision }
        if logReadAt + .milliseconds(900) <= .now { await readLog(processes) }
        try await measure(processes.worker)
    }

    private func busyTokens(_ processes: Processes) async throws -> [Int64]? {
        var answers = [try await proxy.send(TrafficMeter.command, to: processes.worker)]
        answers += await ask(TrafficMeter.command, of: processes.oldWorkers).values
        let tokens = Set(answers.flatMap { TrafficMeter.busyTokens(in: $0, droppedBy: layout) })
        return tokens.isEmpty ? nil : Array(tokens.sorted().prefix(Self.mostBusyTokens))
    }

    private mutating func readLog(_ processes: Processes) async {
        logReadAt = .now
        let workers = layout.hasLog ? [processes.worker] + processes.oldWorkers : []
        let answers = await ask(RequestLogs.command, of: workers)
        logs.value.withLock { [layout] in $0.read(answers, of: layout) }
    }

    /// Returns the answers by pid. A worker that has ended meanwhile is left out.
    private func ask(_ command: String, of workers: [Int32]) async -> [Int32: String] {
        var answers: [Int32: String] = [:]
        for worker in workers { answers[worker] = try? await proxy.send(command, to: worker) }
        return answers
    }

    private var dependsOnMachine: Bool {
        !problems.isEmpty || !findings.addresses.isEmpty || !findings.takenSixPorts.isEmpty || mustReload
    }

    private mutating func ensureRunning() async throws -> Processes {
        if let processes = try await proxy.processes() {
            status.isServing = true
            if let known = exchange(&worker, with: processes.worker), known != processes.worker {
                // systemd or an admin has restarted or reloaded HAProxy, which then knows only the files.
                mustReload = mustReload || !isSaved
                reloadedAt = .now
            }
            return processes
        }
        status.isServing = false
        status.busyTokens = nil
        (heldPorts, heldSixPorts) = ([], [])
        let taken = try await takenPorts(among: Set(layout.tcpPorts))
        // The machine may have booted without IPv6.
        let takenSix = try await takenSixPorts(among: Set(layout.sixPorts ?? []))
        if !taken.isEmpty || !takenSix.isEmpty {
            layout.remove(sixPorts: takenSix)
            layout.remove(tcpPorts: taken.keys)
            (isSaved, followed.number) = (false, 0)
        }
        // On a full disk the older files still serve.
        do { if !isSaved { try await save() } } catch _ where files.exist {}
        let processes = try await proxy.start()
        noteFresh(processes.worker)
        status.isServing = true
        context.logger.info(
            "the ingress node serves", metadata: ["http": "\(settings.http)", "https": "\(settings.https)"])
        return processes
    }

    /// Notes that a worker has just read the files.
    private mutating func noteFresh(_ worker: Int32) {
        self.worker = worker
        mustReload = !isSaved
        guard isSaved else { return }
        heldPorts = Set(layout.tcpPorts)
        heldSixPorts = Set(layout.sixPorts ?? [])
        dropped = []
        files.setChanging(false)
    }

    private mutating func save() async throws {
        try await proxy.queue.result { [files, layout, settings] in try files.save(layout, settings) }
        isSaved = true
    }

    // MARK: Changes

    private mutating func follow(_ news: StoreLink.News, _ processes: Processes) async throws {
        let worker = processes.worker
        try await examineMachine(for: news.wishes)
        // Until the layout is complete, an error leaves the worker in an unknown state.
        let wasUnknown = exchange(&mustReload, with: true)
        try await installCertificates(of: news.wishes, worker)
        let (next, problems) = layout.following(news.wishes, findings, settings)
        var needsReload = wasUnknown
        if next != layout {
            files.setChanging(true)
            mayBeBusy = mayBeBusy || !layout.servers(missingIn: next).isEmpty
            let isFollowed = try await command(next, worker)
            for command in layout.commands(endingPrimariesBefore: next) {
                _ = await ask(command.text, of: [worker] + processes.oldWorkers)
            }
            needsReload = needsReload || !isFollowed || next.needsReload(after: layout)
            (layout, isSaved) = (next, false)
        }
        (mustReload, self.problems) = (needsReload, problems)
        (followed.number, followed.revision) = (news.number, news.wishes.revision)
    }

    /// Returns whether the worker has carried out all commands.
    private mutating func command(_ next: Layout, _ worker: Int32) async throws -> Bool {
        let commands = next.commands(after: layout)
        guard commands.count <= Self.mostCommands else { return false }
        let refusal = try await run(commands, worker)
        if let refusal { context.logger.warning("HAProxy refuses a command", metadata: ["answer": "\(refusal)"]) }
        // The servers that earlier changes have dropped have had time to finish their requests.
        dropped.subtract(next.servers(missingIn: layout))
        for server in dropped {
            if try await run([.deleting(server: server)], worker) == nil { dropped.remove(server) }
        }
        dropped.formUnion(layout.servers(missingIn: next))
        return refusal == nil
    }

    /// Stops at the first command that fails, and returns its answer.
    private func run(_ commands: [Command], _ worker: Int32) async throws -> String? {
        for command in commands {
            let answer = try await proxy.send(command.text, to: worker)
            if !command.hasSucceeded(answer) { return answer.split(whereSeparator: \.isNewline).joined(separator: " ") }
        }
        return nil
    }

    /// Only a certificate that the running HAProxy has taken gets into its files, where a bad one would stop its start.
    private mutating func installCertificates(of wishes: DesiredIngress, _ worker: Int32) async throws {
        let paths = Set(wishes.certificates.values.map(\.path))
        findings.refusedCertificates = findings.refusedCertificates.filter { paths.contains($0.key) }
        for (host, file) in wishes.certificates
        where layout.certificates[host] != file.path && findings.refusedCertificates[file.path] == nil {
            guard let pem = file.pem, RouteSpecification.complaint(aboutHostOrWildcard: host) == nil else { continue }
            files.setChanging(true)
            do { try await proxy.queue.result { [files] in try files.save(pem: pem, at: file.path) } } catch {
                // The routes must follow on a full disk too. The next look at the machine tries again.
                findings.refusedCertificates[file.path] = "\(error)"
                unsaved.insert(file.path)
                continue
            }
            let commands = Command.installing(file.path, pem: pem, for: host)
            guard let refusal = try await run(commands, worker) else { continue }
            findings.refusedCertificates[file.path] = refusal
            for command in Command.abandoning(file.path) { _ = try await run([command], worker) }
            // The next save deletes the refused certificate's file, and the marker file `changing`.
            isSaved = false
        }
    }

    // MARK: The machine

    private mutating func examineMachine(for wishes: DesiredIngress) async throws {
        findings.takenPorts = try await takenPorts(
            among: wishes.tcpPorts.subtracting(heldPorts).filter(settings.allows(tcpPort:)))
        let takenSix = try await takenSixPorts(among: wishes.sixPorts(settings).subtracting(heldSixPorts))
        if !takenSix.isSubset(of: exchange(&findings.takenSixPorts, with: takenSix)) {
            context.logger.warning(
                "the ingress node cannot listen on IPv6", metadata: ["ports": "\(takenSix.sorted())"])
        }
        let (names, isDue) = (wishes.nodeNames, followed.until <= .now)
        findings.addresses = findings.addresses.filter { names.contains($0.key) }
        unresolved.formIntersection(isDue ? [] : names)
        for name in names where isDue || (findings.addresses[name] == nil && !unresolved.contains(name)) {
            // A name keeps its last address while the resolver is down.
            let address = try await proxy.queue.result { Network.resolve(name) }
            if let address { findings.addresses[name] = address } else { unresolved.insert(name) }
        }
        guard isDue else { return }
        for path in exchange(&unsaved, with: []) { findings.refusedCertificates[path] = nil }
        followed.until = .now + Self.findingsLast
    }

    private func takenPorts(among ports: Set<Int>) async throws -> [Int: String] {
        try await proxy.queue.result { [host = settings.http.host] in
            ports.reduce(into: [:]) { $0[$1] = Network.obstacle(toListeningAt: host, port: $1) }
        }
    }

    private func takenSixPorts(among ports: Set<Int>) async throws -> Set<Int> {
        try await proxy.queue.result {
            ports.filter { Network.obstacle(toListeningAt: "::", port: $0, isOnlySix: true) != nil }
        }
    }

    private mutating func measure(_ worker: Int32) async throws {
        let seconds = measuredAt.duration(to: .now) / .seconds(1)
        // HAProxy needs 20 ms of CPU to list a thousand servers, so it is asked less often if it has many.
        let interval = min(5, 1 + layout.servers.values.reduce(0) { $0 + $1.count } / 250)
        guard seconds >= Double(interval) - 0.1 else { return }
        measuredAt = .now
        let answer = layout.servers.isEmpty ? "" : try await proxy.send(TrafficMeter.command, to: worker)
        context.routeTraffic = meter.measure(answer, of: layout, seconds: seconds)
    }
}

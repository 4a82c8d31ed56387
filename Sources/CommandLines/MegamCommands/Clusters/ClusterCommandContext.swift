import CloudModel
import ClusterBuilding
import ClusterPlanning
import Foundation
import GatewayClient
import Provisioners

/// Creates clusters and keeps their records. It is this computer, or a platform.
protocol ClusterCreator {
    func list() async throws -> [ClusterSummary]
    /// Shows the progress, and ends with the login link.
    func create(_ order: ClusterOrder, mayCopyCredentials: Bool) async throws
    func entry(of name: String) async throws -> ClusterEntry
    func machines(of name: String) async throws -> [CloudMachine]
    /// Returns whether it has moved the cluster's address away from a dead machine.
    func rescueAddress(of name: String) async -> Bool
    func destroy(_ name: String, forgetting: Bool) async throws
}

/// The console and this computer's files, as the commands about clusters use them.
struct ClusterCommandContext: Printing {
    let console: any Console
    let format: OutputFormat
    let environment: [String: String]
    let files: KeptFiles<ClusterRecord>
    let jump: String?
    private let isForPlatform: Bool
    private let connections = SharedConnections()

    init(_ options: ClustersCommand.Options, _ environment: [String: String], _ console: any Console) throws {
        self.console = console
        self.environment = Provisioners.personal(environment)
        format = options.global.output
        isForPlatform = options.platform
        jump = options.jump
        guard jump.map(ShellTarget.isJump) != false else {
            throw CommandFailure(.usage, "--jump: give [USER@]HOST[:PORT], or a host of your ~/.ssh/config")
        }
        files = try KeptFiles(options.platform ? "platform-clusters" : "clusters", environment)
    }

    /// Writes a line of progress.
    func tell(_ line: String) { console.writeError(printable(line) + "\n") }

    /// Whether a person can answer. A script must not wait for one.
    var canAsk: Bool { isatty(STDIN_FILENO) == 1 && isatty(STDERR_FILENO) == 1 }

    func agrees(to text: String, prompt: String) -> Bool {
        tell(text)
        return ["yes", "y"].contains((try? console.ask(prompt, isSecret: false))?.lowercased())
    }

    func finder(for name: String, of creator: any ClusterCreator) async throws -> MachineFinder {
        var entry = try await creator.entry(of: name)
        entry.jump = jump ?? entry.jump
        let finder = try await MachineFinder(entry, shell: shell(of: name)) { try await creator.machines(of: name) }
        // On OpenStack no voter has a public address of its own.
        if !finder.hasWayIn, await creator.rescueAddress(of: name) {
            tell("\(entry.host) led to no running machine, and now leads to a voter")
        }
        return finder
    }

    /// The machines' warnings always reach the console, and their steps go to `progress`.
    func shell(of name: String, progress: StepPrinter? = nil) throws -> SecureShell {
        var shell = SecureShell(folder: try files.path(name, "ssh"), environment: environment, connections: connections)
        shell.onNews = { [console] machine, news in
            switch news {
            case .step(let text): progress?.tell("\(machine): \(text)")
            case .warning(let text): console.complain(printable("warning: \(machine): \(text)"))
            }
        }
        return shell
    }

    /// Logs in by a voter. If its gateway is still starting, this waits for a minute and a half.
    func visit(by finder: MachineFinder) async throws -> GatewayVisitor.Visit {
        let name = finder.entry.name
        let known = try? String(contentsOfFile: files.path(name, "crt"), encoding: .utf8)
        let visitor = try await GatewayVisitor(finder.entry, at: finder.target(nil), shell: shell(of: name))
        let deadline = ContinuousClock.now + .seconds(90)
        var isWaiting = false
        while true {
            do throws(BuildProblem) { return try await visitor.visit(trusting: known) } catch {
                // A gateway that has just started gives links before the ingress leads to it.
                guard isWaiting ? error.kind == .gateway : error.awaitsGateway, .now < deadline else { throw error }
                if !isWaiting { tell("waiting for the gateway on \(error.machine ?? name): \(error.detail)") }
                isWaiting = true
            }
            try await Task.sleep(for: .seconds(2))
        }
    }

    /// Saves the authority and perhaps the login, and says how to get in.
    ///
    /// - Parameters:
    ///   - visit: nil if a platform has tried the login.
    ///   - doors: the web ports of a cluster of servers, if they were tried already.
    ///   - checkup: nil unless the cluster has just been built from here.
    func welcome(
        to entry: ClusterEntry, _ visit: GatewayVisitor.Visit?, replacingLogin: Bool, recoveryKey: String? = nil,
        doors: [WebPortObservation]? = nil, checkup: Checkup? = nil
    ) async throws {
        let authority = try files.path(entry.name, "crt")
        try files.write(Array((visit?.authority ?? entry.authority ?? "").utf8), to: authority)
        var isLoggedIn = false
        if let visit, let session = visit.session, let file = LoginFile(environment),
            replacingLogin || !file.exists || isLogin(by: authority)
        {
            try await file.replace {
                SavedLogin(gateway: visit.entry.url, token: session, isKey: false, cacert: authority)
            }
            isLoggedIn = true
            if let address = GatewayAddress(visit.entry.url) {
                // The answer names the other gateways, which the very next command may need.
                let gateway = GatewayClient(
                    address, token: session, authorities: authority, timeout: .seconds(3),
                    roster: file.roster(of: address))
                try? await gateway.perform(.get, ["session"])
            }
        }
        var welcome = Welcome(entry, visit, authorityFile: authority, isLoggedIn: isLoggedIn)
        welcome.recoveryKey = recoveryKey
        welcome.doors = doors
        welcome.checkup = checkup
        if doors == nil, let servers = entry.servers, visit?.session == nil {
            welcome.doors = await IngressCheck(shell: try shell(of: entry.name), jump: entry.jump).look(at: servers)
        }
        let login = "megam clusters login \(entry.name)" + (isForPlatform ? " --platform" : "")
        try print(welcome) { welcome.lines(loginCommand: login).map { printable($0) + "\n" }.joined() }
        for name in ["MEGAM_ENDPOINTS", "MEGAM_GATEWAY"] where isLoggedIn && environment.setting(name) != nil {
            console.complain("warning: \(name) is set, and wins over this login; unset it")
        }
    }

    /// Deletes the keys of a cluster, the lists of its gateways, and the saved login if it is that cluster's.
    func removeFiles(of name: String) throws {
        if let file = LoginFile(environment) {
            let entry = (try? files.read(name)).flatMap(ClusterEntry.init)
            var urls = entry.map { [$0.url] + ($0.addresses ?? []).map(ClusterRecord.url(of:)) } ?? []
            if isLogin(by: try files.path(name, "crt")), let login = try file.read() {
                urls.append(login.gateway)
                try file.remove()
            }
            for address in urls.compactMap({ GatewayAddress($0) }) { file.removeRoster(of: address) }
        }
        try shell(of: name).removeFiles()
        for ending in ["crt", "json"] { try files.remove(name, ending) }
    }

    private func isLogin(by authority: String) -> Bool { (try? LoginFile(environment)?.read())?.cacert == authority }
}

extension CommandFailure {
    /// - Parameter outcome: says what is left.
    init(_ problem: BuildProblem, outcome: String? = nil) {
        self.init(.failed, printable(problem.description) + (outcome.map { ". \($0)" } ?? ""))
        details = problem.output.map { "\(problem.machine ?? "")| " + printable($0) }
    }

    /// Says why a cluster has failed.
    init(failure: BuildProblem) { self.init(failure, outcome: "Nothing is left in the cloud.") }
}

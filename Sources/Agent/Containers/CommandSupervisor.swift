import Foundation
import Guard
import LaunchModel
import LocalNode
import Retry
import Waiting

/// `gulpd attend-command WORD…`: stands in for a command that a container engine runs.
///
/// Its streams, its terminal's size, SIGINT and its exit code are the command's. At SIGHUP it ends the command, which an
/// engine would leave running. It is the child of a `gulp-guard --command`, so that also happens after gulpd has died.
actor CommandSupervisor {
    private let plan: CommandPlan
    private let runPlan: ContainerPlan
    private let engine: ContainerEngine
    private let marker: String
    private var target: ContainerEngine.Attachable?
    private var session: CommandSession?
    private var isStarted = false

    private init?(_ environment: [String: String]) {
        guard let plan = try? CommandPlan(json: Array(environment[CommandPlan.variable, default: ""].utf8)),
            let runPlan = try? ContainerPlan(environment: environment), let engine = ContainerEngine(runPlan.engine),
            let marker = environment["GULP_RUN"]
        else { return nil }
        self.plan = plan
        self.runPlan = runPlan
        self.engine = engine
        self.marker = marker
    }

    /// Returns the command's exit code, or 126 if there is none.
    static func main(_ words: [String]) async -> Int32 {
        guard let attendant = CommandSupervisor(ProcessInfo.processInfo.environment) else {
            RunLog.say("only the agent starts `gulpd \(CommandPlan.attendantCommand)`")
            return 126
        }
        let sources = [SIGHUP, SIGINT, SIGWINCH].map { number in
            let source = DispatchSource.makeSignalSource(signal: number, queue: .global())
            source.setEventHandler { Task { await attendant.pass(number) } }
            source.resume()
            return source
        }
        defer { withExtendedLifetime(sources) {} }
        var code: Int32 = 126
        do { code = try await attendant.run(words) } catch {
            RunLog.say("\(error)" + (attendant.plan.terminal == nil ? "" : "\r"))
        }
        await attendant.cleanUp()
        return code
    }

    private func run(_ words: [String]) async throws -> Int32 {
        var pins = MountPins(for: runPlan)
        defer { pins.remove() }
        let target = try await create(words, &pins)
        self.target = target
        let size = terminalSize
        let stream = try await DispatchQueue.global().result { [engine] in
            try engine.attachBothWays(to: target, terminal: size)
        }
        if case .container(let id) = target {
            try await engine.start(id)
            if runPlan.locksPackets == true, let warning = await engine.loadIsolation(PacketLock.script, into: id) {
                RunLog.say(warning)
            }
        }
        pins.remove()
        async let output: Void = DispatchQueue.global().result { stream.copyOutput(to: RunLog.copy) }
        await findSession()
        isStarted = true
        // The input waits for the size, so that a shell has it before its first line.
        await pass(SIGWINCH)
        Thread.detachNewThread { Self.copyInput(to: stream) }
        try await output
        var pauses = BackOff(first: .milliseconds(5), longest: .milliseconds(500))
        while let state = try await state() {
            if state.hasEnded || !state.running && plan.container != nil, let code = state.exitCode {
                // podman's init ends with 1 if it does not find the program.
                guard code == 1, case .container(let id) = target, let program = words.first else { return code }
                return (try? await engine.lacks(program: program, in: id)) == true ? 127 : code
            }
            try await pauses.sleep()
        }
        throw AgentError("the command has ended with its container")
    }

    private func create(_ words: [String], _ pins: inout MountPins) async throws -> ContainerEngine.Attachable {
        if let container = plan.container {
            return try await engine.createCommand(
                words, in: container, env: plan.variables(marker: marker), hasTerminal: plan.terminal != nil)
        }
        let pinned = try await pins.pin(runPlan.settings, in: plan.pinFolder, for: engine)
        var settings = plan.settings(like: pinned, words: words, marker: marker)
        _ = try await runPlan.specialNetwork?.connect(&settings, on: engine, reachesMetadata: plan.reachesMetadata)
        let name = "megam-run-\(randomHexName())"
        // A container's first process ignores Ctrl-C unless it has a handler. podman may lack its program for an init.
        settings.hostConfig.`init` = true
        do { return .container(id: try await engine.create(settings, named: name)) } catch DockerError.refused {}
        settings.hostConfig.`init` = nil
        return .container(id: try await engine.create(settings, named: name))
    }

    private func state() async throws -> ContainerState? {
        switch target {
        case .command(let id): try await engine.state(ofCommand: id)
        case .container(let id): try await engine.state(of: id)
        case nil: nil
        }
    }

    /// The API cannot signal a command, so this needs its process. An engine may name it a moment after it has answered.
    private func findSession() async {
        guard let container = plan.container else { return }
        var looks = 0
        _ = try? await poll(every: .milliseconds(20)) {
            looks += 1
            guard let state = try? await state() else { return true }
            if let pid = state.pid, pid > 0 {
                session = Kernel.confirm(pid, inContainer: container).flatMap(CommandSession.init)
                return true
            }
            return looks == 100 || (!state.running && state.exitCode != nil)
        }
    }

    private func pass(_ number: Int32) async {
        _ = try? await poll(every: .milliseconds(20)) { isStarted }
        guard let target else { return }
        if number == SIGWINCH {
            if let (rows, columns) = terminalSize { try? await engine.resize(target, rows: rows, columns: columns) }
            return
        }
        if case .container(let id) = target { try? await engine.signal(id, number) } else { session?.signal(number) }
        guard number == SIGHUP else { return }
        try? await Task.sleep(for: .seconds(2))
        await cleanUp()
        exit(128 + SIGHUP)
    }

    /// If a removal fails, the guard kills by the marker, and the agent removes the container later.
    private func cleanUp() async {
        session?.sweep(runID: marker)
        if case .container(let id) = target { try? await engine.remove(id) }
    }

    private var terminalSize: (rows: UInt16, columns: UInt16)? {
        guard plan.terminal != nil else { return nil }
        var size = winsize()
        _ = ioctl(STDIN_FILENO, UInt(TIOCGWINSZ), &size)
        return (size.ws_row, size.ws_col)
    }

    private static func copyInput(to stream: EngineStream) {
        var bytes = [UInt8](repeating: 0, count: 64 << 10)
        while case let count = read(STDIN_FILENO, &bytes, bytes.count), count > 0 || count < 0 && errno == EINTR {
            guard stream.write(Array(bytes.prefix(max(0, count)))) else { return }
        }
        stream.endInput()
    }
}

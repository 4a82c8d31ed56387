import ChildProcess
import Foundation
import Isolation
import LocalNode
import NIOConcurrencyHelpers
import Waiting

/// Provides a second service of the node's podman, which cannot reach the cloud's metadata addresses, and obeys network
/// isolation.
///
/// An engine itself fetches images and the URL of an `ADD`, as root on the node's network. The second service has the first
/// one's flags, environment and images, but the group that the packet filter refuses. It lasts for one build or pull.
/// docs/contributing/decisions/builds.md gives the reasons.
package struct IsolatedEngine: Sendable {
    /// Says why this node cannot provide such a service.
    package struct Obstacle: Error, CustomStringConvertible {
        package let description: String
    }

    /// A service whose agent has died or given up ends by itself after this time.
    private static let idleSeconds = 30
    private static let runtimeLock = NIOLock()

    let context: NodeContext
    private let engine: ContainerEngine
    /// nil while the agent isolates nothing.
    private let filter: MetadataFilter?
    private let socketFolder: String
    private let runtimeScript: String

    /// Returns nil if the node has no engine. An agent makes only one.
    package init?(_ context: NodeContext, filter: MetadataFilter?) {
        guard let engine = context.configuration.containerEngine.flatMap({ ContainerEngine($0) }) else { return nil }
        self.context = context
        self.engine = engine
        self.filter = filter
        socketFolder = "\(context.data.path)/engine-sockets"
        runtimeScript = "\(context.data.path)/build-runtime"
        try? removeIfPresent(socketFolder)
    }

    private var closesMetadata: Bool { !context.configuration.closedAddresses.isEmpty }

    /// Whether the node has metadata addresses to close, or network isolation to apply.
    package func isNeeded(for organisation: String?) async throws -> Bool {
        if closesMetadata { return true }
        return try await context.isolatedCaller(for: organisation) != nil
    }

    /// Runs `body` with a new service, whose calls count as an organisation's.
    ///
    /// - Parameter runsSteps: whether `body` builds. It must then put the steps on the bridge, or they have no network.
    /// - Throws: ``Obstacle`` only before `body` has run.
    package func use<Value>(for organisation: String?, runsSteps: Bool, _ body: (ContainerEngine) async throws -> Value)
        async throws -> Value
    {
        try await use(as: confirmFilter(for: organisation), runsSteps: runsSteps, body)
    }

    /// Does the same with the result of ``confirmFilter(for:)``, for a caller that has it already.
    package func use<Value>(
        as caller: IsolatedCaller?, runsSteps: Bool, _ body: (ContainerEngine) async throws -> Value
    )
        async throws -> Value
    {
        let podman = try await findPodman()
        defer { withExtendedLifetime(podman) {} }
        var service = try Self.service(like: podman, group: caller?.group ?? MetadataFilter.closedGroup)
        if runsSteps {
            try writeRuntimeScript(around: try await engine.runtimePath())
            service.arguments.append("--runtime=\(runtimeScript)")
        }
        try makeDirectory(socketFolder, mode: 0o700)
        let folder = open(socketFolder, O_RDONLY | O_DIRECTORY | O_CLOEXEC)
        guard folder >= 0 else { throw AgentError(cannot: "open", socketFolder) }
        // The path of a socket has at most 107 bytes, and the data directory's may be longer.
        let socket = "/proc/\(getpid())/fd/\(folder)/\(UUID())"
        defer {
            unlink(socket)
            close(folder)
        }
        service.arguments.append("unix://\(socket)")
        return try await Self.run(service, at: socket, body)
    }

    /// Makes sure that the kernel has the rules, which also hold for every container on the engine's bridge.
    ///
    /// - Throws: ``Obstacle``.
    package func confirmFilter(for organisation: String?) async throws -> IsolatedCaller? {
        guard let filter else { throw Obstacle(description: "its gulpd has not joined the secure cluster yet") }
        let caller = try await context.isolatedCaller(for: organisation)
        if let gap = try await filter.confirm(), closesMetadata || caller == nil { throw Obstacle(description: gap) }
        return caller
    }

    private func findPodman() async throws -> EngineProcess {
        let obstacle = Obstacle(description: "its container engine is not podman, run by root on a unix socket")
        guard engine.address.hasPrefix("unix://") else { throw obstacle }
        let path = String(engine.address.dropFirst("unix://".count))
        let process = try await DispatchQueue.global().result { try EngineProcess(at: path) }
        guard process.uid == 0, process.program?.hasSuffix("/podman") == true else { throw obstacle }
        guard process.sharesNamespace("net") else {
            throw Obstacle(description: "its podman is on another network than gulpd")
        }
        return process
    }

    /// Returns the command without its address. Of two equal flags, podman takes the later one.
    private static func service(like podman: EngineProcess, group: UInt32) throws -> ChildProcess {
        var words = podman.sharesNamespace("mnt") ? [] : ["nsenter", "--target=\(podman.pid)", "--mount"]
        words += ["setpriv", "--regid=\(group)", "--clear-groups", podman.program ?? "podman"]
        words += try podman.arguments().filter { !$0.hasPrefix("unix:") }
        words += ["--time=\(idleSeconds)", "--log-level=error"]
        // systemd means these for the first service alone.
        let environment = try podman.environment().filter { !$0.key.hasPrefix("LISTEN_") && $0.key != "NOTIFY_SOCKET" }
        var service = ChildProcess("env", words, environment: environment)
        service.timeout = .seconds(86_400)
        return service
    }

    /// A step chooses its own group, so the filter would not know it on the node's network. The script starts the runtime in
    /// an empty network, which is all that `RUN --network=host` then gets. Group 0 is for the mount points that it makes.
    private func writeRuntimeScript(around runtime: String) throws {
        let quoted = "'" + runtime.replacing("'", with: #"'\''"#) + "'"
        let script = Array("#!/bin/sh\nexec setpriv --regid=0 --clear-groups unshare --net \(quoted) \"$@\"\n".utf8)
        try Self.runtimeLock.withLock {
            if try readSmallFile(runtimeScript) != script { try replaceFile(runtimeScript, script, mode: 0o700) }
        }
        guard access(runtimeScript, X_OK) == 0 else {
            throw Obstacle(description: "its data directory is mounted with noexec")
        }
    }

    private static func run<Value>(
        _ service: ChildProcess, at socket: String, _ body: (ContainerEngine) async throws -> Value
    )
        async throws -> Value
    {
        let outcome = NIOLockedValueBox<ChildProcess.Outcome?>(nil)
        // No cancellation reaches this task, because a killed podman would leave its temporary files behind.
        Task {
            let end = await service.run()
            outcome.withLockedValue { $0 = end }
        }
        let deadline = ContinuousClock.now + .seconds(300)
        return try await pollForValue(every: .milliseconds(20)) {
            guard .now < deadline else {
                throw AgentError("a second service of podman has not started within five minutes")
            }
            if let end = outcome.withLockedValue({ $0 }) {
                let said = String(decoding: end.errors, as: UTF8.self).split(whereSeparator: \.isNewline).last ?? ""
                throw AgentError("a second service of podman \(end.ending): \(said)")
            }
            let pid = try? await DispatchQueue.global().result { try EngineProcess(at: socket).pid }
            if let pid, pid > 0, let engine = ContainerEngine("unix://\(socket)") {
                defer { if !Task.isCancelled, outcome.withLockedValue({ $0 == nil }) { kill(pid, SIGTERM) } }
                return try await body(engine)
            }
            return nil
        }
    }
}

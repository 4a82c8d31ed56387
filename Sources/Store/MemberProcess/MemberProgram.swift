import Dispatch
import Foundation
import Logging
import StandardLog
import Storage
import Synchronization
import Trust

#if canImport(Glibc)
    import Glibc
#endif

/// Runs gulpd's member, its companion or both, until SIGTERM or SIGINT arrives or one of them fails. `ServiceProcess`
/// must have prepared the process.
public enum MemberProgram {
    /// A task that runs beside the member, or alone if the configuration says so. It runs until it is cancelled; any
    /// other error ends the process.
    public typealias Companion = @Sendable (MemberConfiguration, _ isBesideProxy: Bool, Logger) async throws -> Void

    private enum Event: Sendable {
        case listening(isProxy: Bool, MachineTrust?)
        case signal(String)
        case addressLost(String)
        case restart
        case ended(any Error)
    }

    /// How long the service manager is kept waiting for a cluster that does not answer.
    private static let longestStart = Duration.seconds(5)

    /// Reads the settings from the process's arguments and environment, and runs gulpd with them.
    /// - Returns: the process's exit code: 0 after a signal, the member's removal or the machine's revocation, or when only a text was asked for; 1 when the settings are
    ///   wrong, the member could not start or had to stop, or the machine has a new address; 2 for flags that cannot be parsed.
    ///
    /// - Parameters:
    ///   - check: throws if the companion cannot run with the settings. It is called before anything is written.
    ///   - companion: runs if the settings ask for an agent.
    public static func main(
        check: @Sendable (MemberConfiguration) throws -> Void = { _ in }, companion: Companion?
    ) async -> Int32 {
        await main(durability: .synced, check: check, companion: companion)
    }

    /// - Parameter durability: see ``Member/start(_:durability:logger:)``.
    package static func main(
        durability: RaftLog.Durability, check: @Sendable (MemberConfiguration) throws -> Void = { _ in },
        companion: Companion? = nil
    ) async -> Int32 {
        do throws(ConfigurationError) {
            switch try MemberConfiguration.resolve(
                arguments: SystemText.arguments, environment: SystemText.environment)
            {
            case .show(let text):
                return ServiceProcess.show(text)
            case .run(let given, let warnings):
                let configuration = given.advertisingListedPeerURLs()
                if configuration.discovery.joinURL != nil { forgetJoinVariables() }
                guard configuration.agent == nil || companion != nil else {
                    printError("--agent: this program has no agent")
                    return 1
                }
                do {
                    if configuration.agent != nil { try check(configuration) }
                    try StandardLog.configure(configuration.log)
                } catch {
                    printError("\(error)")
                    return 1
                }
                let logger = StandardLog.logger(label: "gulpd", level: configuration.logLevel.loggerLevel)
                for warning in warnings { logger.warning("\(warning)") }
                return await run(configuration, durability: durability, companion: companion, logger: logger)
            }
        } catch {
            printError("\(error)")
            return error.exitCode
        }
    }

    /// Ends the process without C++'s static destructors. RocksDB crashes if they run while another thread closes a database.
    public static func exit(_ code: Int32) -> Never {
        StandardLog.flush()
        _exit(code)
    }

    private static func printError(_ text: String) {
        StandardLog.print(SystemText.bytes(of: "gulpd: \(JoinURL.hidingSecrets(in: text))"))
    }

    /// No process that gulpd starts may inherit the URL's secret.
    private static func forgetJoinVariables() {
        for (name, value) in SystemText.environment where JoinURL.hidingSecrets(in: value) != value { unsetenv(name) }
    }

    /// Returns this machine's place in a secure cluster, and feeds the service manager's watchdog while it waits for one.
    private static func admit(_ configuration: MemberConfiguration, logger: Logger) async throws -> MachineTrust? {
        let watchdog = Task { await ServiceNotice.feedWatchdog() }
        defer { watchdog.cancel() }
        return try await MachineAdmission(configuration: configuration, logger: logger).run()
    }

    private static func run(
        _ configuration: MemberConfiguration, durability: RaftLog.Durability, companion: Companion?, logger: Logger
    ) async -> Int32 {
        let (events, continuation) = AsyncStream.makeStream(of: Event.self)
        let wasSignalled = Atomic(false)
        let signals = StopSignals {
            wasSignalled.store(true, ordering: .relaxed)
            continuation.yield(.signal($0))
        }
        defer { signals.cancel() }
        @Sendable func launch(_ work: @escaping @Sendable () async throws -> Void) -> Task<Void, Never> {
            Task { do { try await work() } catch { continuation.yield(.ended(error)) } }
        }

        var links = DirectoryLinks()
        let resolved = Result { configuration.runsMember ? try links.resolve(configuration) : nil }
        let store = launch {
            guard let own = try resolved.get() else {
                continuation.yield(.listening(isProxy: false, nil))
                ServiceNotice.ready()
                async let check: Void = LoneAgentCheck.run(configuration, logger: logger)
                await ServiceNotice.feedWatchdog()
                return await check
            }
            let trust = try await admit(own, logger: logger)
            let revocation = launch { try await trust?.failWhenRevoked() }
            defer { revocation.cancel() }
            try await StoreRoles(
                configuration: trust.map(own.secured) ?? own, durability: durability, logger: logger,
                onListening: { continuation.yield(.listening(isProxy: $0, trust)) },
                restart: { continuation.yield(.restart) }
            ).run()
        }
        let notice = Task {
            if (try? await Task.sleep(for: longestStart)) != nil { ServiceNotice.startedWithoutCluster() }
        }
        let addresses = Task {
            if let lost = await AddressWatch(configuration).waitForChange() { continuation.yield(.addressLost(lost)) }
        }
        var exitCode: Int32 = 0
        var startsAgain = false
        // The companion starts after the store's first role, so that a refused start writes nothing.
        var beside: Task<Void, Never>?
        for await event in events {
            switch event {
            case .listening(let isProxy, let trust):
                guard beside == nil else { continue }
                beside = launch {
                    guard configuration.agent != nil else { return }
                    try await companion?(trust.map(configuration.secured) ?? configuration, isProxy, logger)
                }
                continue
            case .signal(let name):
                logger.info("stopping", metadata: ["signal": "\(name)"])
            case .addressLost(let address):
                logger.warning(
                    "this machine has a new address; gulpd must start again to use it",
                    metadata: ["former": "\(address)"])
                guard ServiceNotice.isManaged else { continue }
                exitCode = 1
            case .restart:
                startsAgain = true
            case .ended(MemberError.removed):
                printError("\(MemberError.removed)")
            case .ended(TrustRefusal.revoked):
                // The cluster will never answer this gulpd again, and the code 0 keeps systemd from restarting it.
                printError("\(TrustRefusal.revoked)")
            case .ended(let error) where beside == nil:
                printError(links.message("\(error)"))
                return 1
            case .ended(let error):
                printError(links.message("stopped: \(error)"))
                // Exit at once: an orderly stop could wait for the failed thread. Acknowledged writes are on the disk.
                ServiceNotice.stopping()
                exit(1)
            }
            break
        }
        for task in [notice, addresses] { task.cancel() }
        // The service manager would kill a process that lives on after this notice.
        if !startsAgain { ServiceNotice.stopping() }
        // The companion needs the store while it stops.
        for task in [beside, store] {
            task?.cancel()
            await task?.value
        }
        logger.info("stopped")
        guard startsAgain, !wasSignalled.load(ordering: .relaxed) else { return exitCode }
        do { try SelfRestart.perform() } catch { printError("cannot start again: \(error); start gulpd as before") }
        return 1
    }
}

extension MemberConfiguration.LogLevel {
    package var loggerLevel: Logger.Level {
        switch self {
        case .debug: .debug
        case .info: .info
        case .warn: .warning
        case .error: .error
        case .panic, .fatal: .critical
        }
    }
}

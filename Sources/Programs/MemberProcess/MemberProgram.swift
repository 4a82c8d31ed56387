import DiscoveryClient
import Dispatch
import Foundation
import Logging
import StandardLog
import Storage

#if canImport(Glibc)
    import Glibc
#endif

/// Runs gulpd's member, its companion or both, until SIGTERM or SIGINT arrives or one of them fails. `ServiceProcess`
/// must have prepared the process.
public enum MemberProgram {
    /// A task that runs beside the member, or alone if the configuration says so. It runs until it is cancelled; any
    /// other error ends the process.
    public typealias Companion = @Sendable (MemberConfiguration, Logger) async throws -> Void

    private enum Event: Sendable {
        case signal(String)
        case removed
        case failed(String)
    }

    /// Reads the settings from the process's arguments and environment, and runs gulpd with them.
    /// - Returns: the process's exit code: 0 after a signal or when only a text was asked for; 1 when the settings are
    ///   wrong, the member could not start or had to stop; 2 for flags that cannot be parsed.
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
            case .run(let configuration, let warnings):
                guard configuration.agent == nil || companion != nil else {
                    printError("--agent: this program has no agent")
                    return 1
                }
                do {
                    if configuration.agent != nil { try check(configuration) }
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

    private static func printError(_ text: String) {
        StandardLog.print(SystemText.bytes(of: "gulpd: \(text)"))
    }

    private static func run(
        _ configuration: MemberConfiguration, durability: RaftLog.Durability, companion: Companion?, logger: Logger
    ) async -> Int32 {
        let (events, continuation) = AsyncStream.makeStream(of: Event.self)
        let signals = [(SIGTERM, "SIGTERM"), (SIGINT, "SIGINT")].map { number, name in
            // The default action would end the process before the source is told.
            signal(number, SIG_IGN)
            let source = DispatchSource.makeSignalSource(signal: number, queue: .global())
            source.setEventHandler { continuation.yield(.signal(name)) }
            source.resume()
            return source
        }
        defer { for source in signals { source.cancel() } }

        var member: Member?
        var links = DirectoryLinks()
        if configuration.runsMember {
            do {
                var own = try links.resolve(configuration)
                if own.discovery.source != nil,
                    try MemberStorage.storedIdentity(dataDirectory: own.dataDirectory) == nil
                {
                    // The search writes no file, so a signal may end the process at once.
                    for source in signals { source.setEventHandler { _exit(0) } }
                    switch try await ClusterSearch.run(own, logger: logger) {
                    case .member(let founder): own = founder
                    case .proxy(let peers): throw ConfigurationError("the cluster at \(peers) is full")
                    }
                    for source in signals { source.setEventHandler { continuation.yield(.signal("signal")) } }
                }
                member = try await Member.start(own, durability: durability, logger: logger)
            } catch MemberError.removed {
                printError("\(MemberError.removed)")
                return 0
            } catch {
                printError(links.message("\(error)"))
                return 1
            }
        }
        let tasks = member.map { watch($0, logger: logger, continuation) } ?? [watchWithoutMember()]
        let beside = Task {
            guard configuration.agent != nil, let companion else { return }
            do {
                try await companion(configuration, logger)
            } catch {
                if !(error is CancellationError) { continuation.yield(.failed("\(error)")) }
            }
        }

        for await event in events {
            switch event {
            case .signal(let name):
                logger.info("stopping", metadata: ["signal": "\(name)"])
            case .removed:
                printError("\(MemberError.removed)")
            case .failed(let reason):
                printError(links.message("stopped: \(reason)"))
                // Exit at once: an orderly stop could wait for the failed thread. Acknowledged writes are on the disk.
                ServiceNotice.stopping()
                StandardLog.flush()
                _exit(1)
            }
            break
        }
        ServiceNotice.stopping()
        for task in tasks { task.cancel() }
        beside.cancel()
        await beside.value
        await member?.stop()
        logger.info("stopped")
        return 0
    }

    /// Reports the member's readiness and liveness to the service manager, and its failure to `events`.
    private static func watch(
        _ member: Member, logger: Logger, _ events: AsyncStream<Event>.Continuation
    ) -> [Task<Void, Never>] {
        let readiness = Task {
            if await member.whenReady() {
                logger.info(
                    "ready to serve client requests",
                    metadata: ["member": "\(member.id.hexText)", "cluster": "\(member.clusterID)"])
                ServiceNotice.ready()
            }
        }
        let watchdog = Task {
            guard let interval = ServiceNotice.watchdogMicroseconds else { return }
            while !Task.isCancelled {
                // The member counts as alive only while its consensus stage answers.
                if await member.isResponsive() { ServiceNotice.alive() }
                try? await Task.sleep(for: .microseconds(interval))
            }
        }
        let failure = Task {
            switch await member.whenEnded() {
            case .removed: _ = events.yield(.removed)
            case .failed(let error): _ = events.yield(.failed("\(error)"))
            }
        }
        return [readiness, watchdog, failure]
    }

    private static func watchWithoutMember() -> Task<Void, Never> {
        ServiceNotice.ready()
        return Task {
            guard let interval = ServiceNotice.watchdogMicroseconds else { return }
            while !Task.isCancelled {
                ServiceNotice.alive()
                try? await Task.sleep(for: .microseconds(interval))
            }
        }
    }
}

extension MemberConfiguration.LogLevel {
    fileprivate var loggerLevel: Logger.Level {
        switch self {
        case .debug: .debug
        case .info: .info
        case .warn: .warning
        case .error: .error
        case .panic, .fatal: .critical
        }
    }
}

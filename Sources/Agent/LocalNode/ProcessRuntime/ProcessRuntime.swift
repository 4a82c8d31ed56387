import AgentCore
import Foundation
import Glibc
import Guard
import LaunchModel
import Logging
import RunModel
import Synchronization

/// Runs each component as a process under its own guard, which it controls through the run's directory.
package final class ProcessRuntime: Runtime {
    private let data: DataDirectory
    let configuration: AgentConfiguration
    private let logger: Logger
    private let watch: GuardWatch
    private let runs = Mutex<[RunKey: RunDirectory]>([:])
    /// The runs whose end was reported. Their directories may be too damaged to show it.
    private let over = Mutex<Set<RunKey>>([])

    /// Whether this agent can bound a process.
    package static var enforcesLimits: Bool { ControlGroup.isAvailable }
    static let noLimits = "limits: this node cannot enforce them; run gulpd as root with cgroup v2, or remove them"

    /// The PATH of a component that sets none.
    static var searchPath: String {
        ProcessInfo.processInfo.environment["PATH"] ?? "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"
    }

    package init(_ data: DataDirectory, _ configuration: AgentConfiguration, logger: Logger) throws {
        self.data = data
        self.configuration = configuration
        self.logger = logger
        watch = try GuardWatch()
    }

    package var kind: ComponentSpecification.Kind { .process }

    /// The agent asks this runtime last, so it has all runs that no other claims.
    package func owns(_ key: RunKey) -> Bool { true }

    package func create(_ run: PreparedRun, deadline: BootTime?, observer: @escaping Observer) throws(AgentError) {
        let component = run.component
        let assemblyUser = run.owner.flatMap { $0.isOfAssembly ? $0 : nil }
        var defaults = ComponentUser.variables(
            of: assemblyUser ?? component.user.flatMap(ComponentUser.init), workingDirectory: run.work)
        defaults["PATH"] = Self.searchPath
        // Without a locale, Java prints ? for letters beyond ASCII and initdb chooses SQL_ASCII. The agent's own locale
        // would differ from node to node.
        defaults["LANG"] = "C.UTF-8"
        var specification = RunSpecification(
            runID: data.runID(run.key),
            command: component.runsLifecycle == true ? configuration.ownExecutable : component.command,
            arguments: component.arguments,
            environment: defaults.merging(run.environment) { _, own in own },
            workingDirectory: component.workingDirectory ?? run.files ?? run.work,
            user: assemblyUser?.name ?? component.user,
            stopGrace: .milliseconds(component.stopGraceMilliseconds), logLimitBytes: configuration.logLimitBytes,
            stopSignal: component.stopSignal.flatMap(StopSignal.number) ?? SIGTERM)
        specification.userNumber = assemblyUser?.uid
        specification.enclosure = run.limits?.enclosure
        if let hosts = run.hostsFile {
            specification.enclosure = specification.enclosure ?? MountNamespace(hidden: [], shown: [])
            specification.enclosure?.hosts = hosts
        }
        if let limits = component.processLimits {
            let group = ControlGroup(
                runID: specification.runID, millicores: limits.millicores, memoryBytes: limits.memoryBytes)
            guard let group else { throw AgentError(Self.noLimits) }
            specification.controlGroup = group
        }
        try launch(run.key, specification, deadline: deadline, observer: observer)
    }

    /// Starts and watches any command under a guard. Its `runID` must be that of the data directory.
    package func launch(
        _ key: RunKey, _ specification: RunSpecification, deadline: BootTime?, observer: @escaping Observer
    )
        throws(AgentError)
    {
        let run: RunDirectory
        do { run = try RunDirectory.create(at: data.run(key), specification, deadline: deadline) } catch {
            // Nothing was launched, so the incomplete directory can go.
            try? removeIfPresent(data.run(key))
            throw AgentError(error.description)
        }
        do { try run.launch(guard: configuration.guardExecutable) } catch {
            // The guard may have started, and must be dead before the next attempt.
            try? run.killNow(cause: .byItself)
            throw AgentError(error.description)
        }
        runs.withLock { $0[key] = run }
        beginWatch(run, key, observer)
    }

    package func inspect(_ key: RunKey) -> FoundInstance.Run {
        var found = FoundInstance.Run(key: key, deadline: nil, stopGrace: .seconds(10), mayLive: !isOver(key))
        do throws(GuardError) {
            let run = try directory(key)
            found.stopGrace = run.specification.stopGrace
            found.deadline = try run.deadline()
        } catch {
            if !found.mayLive, isUseless(data.run(key)) {
                data.setAside(
                    data.run(key), as: "\(key.instance).\(key.directoryName)", because: "\(error)", logger: logger)
            } else {
                // If the run may be alive, `adopt` reads it again.
                logger.error("cannot read a run", metadata: key.metadata.with("error", error))
            }
        }
        return found
    }

    package func adopt(_ key: RunKey, observer: @escaping Observer) throws -> RunAdoption {
        let run: RunDirectory
        do { run = try directory(key) } catch {
            guard isUseless(data.run(key)) else { throw error }
            return .mustBeKilled
        }
        beginWatch(run, key, observer)
        // A run that never got a guard is not launched now, because its assignment may be gone.
        if case .preparing? = try? run.status(), access("\(run.path)/guard", F_OK) != 0 { return .mustBeKilled }
        return .watched
    }

    package func renew(_ key: RunKey, until moment: BootTime) throws {
        // The supervisor repeats the renewal of a run that is still being created.
        try runs.withLock { $0[key] }?.renew(until: moment)
    }

    package func stop(_ key: RunKey) throws { try directory(key).requestStop() }

    package func signal(_ key: RunKey, _ number: Int32) throws { try directory(key).signal(number) }

    package func kill(_ key: RunKey) throws -> RunOutcome? {
        do {
            try directory(key).killNow()
            return nil
        } catch {
            // Without a usable directory, the run's processes are found by their marker.
            guard isUseless(data.run(key)) else { throw error }
            let killed = try RunDirectory.sweep(runID: data.runID(key))
            runs.withLock { $0[key] = nil }
            if access("\(data.run(key))/specification", F_OK) == 0 {
                data.setAside(
                    data.run(key), as: "\(key.instance).\(key.directoryName)", because: "\(error)", killed: killed,
                    logger: logger)
            } else {
                // The directory is incomplete or gone, so it has nothing for a person to inspect.
                try? removeIfPresent(data.run(key))
            }
            over.withLock { _ = $0.insert(key) }
            return RunOutcome(ending: .lost, cause: .stopRequested, endedAt: Timestamp.now.milliseconds)
        }
    }

    package func isOver(_ key: RunKey) -> Bool {
        // The file `exit` appears only when all of the run's processes are dead.
        over.withLock { $0.contains(key) } || access("\(data.run(key))/exit", F_OK) == 0
    }

    package func clear(_ key: RunKey) throws {
        do { try directory(key).remove() } catch {
            // The directory may be damaged, so make sure by the marker that no process is left.
            try RunDirectory.sweep(runID: data.runID(key))
            try removeIfPresent(data.run(key))
        }
        forget(key)
    }

    package func forgetRuns(of instance: InstanceID) {
        for key in runs.withLock({ Array($0.keys) }) where key.instance == instance { forget(key) }
    }

    package func close() { watch.close() }

    // MARK: Run directories

    package func directory(_ key: RunKey) throws(GuardError) -> RunDirectory {
        if let known = runs.withLock({ $0[key] }) { return known }
        let run = try RunDirectory(adopting: data.run(key))
        runs.withLock { $0[key] = run }
        return run
    }

    private func forget(_ key: RunKey) {
        runs.withLock { $0[key] = nil }
        over.withLock { _ = $0.remove(key) }
    }

    private func beginWatch(_ run: RunDirectory, _ key: RunKey, _ observer: @escaping Observer) {
        watch.watch(run) { pid, startedAt in
            observer(.started(pid: pid, at: startedAt))
        } onEnd: { [self] outcome in
            if outcome.ending == .lost, let complaint = try? run.guardComplaint() {
                logger.error("a guard could not guard", metadata: key.metadata.with("complaint", complaint))
            }
            over.withLock { _ = $0.insert(key) }
            observer(.ended(outcome))
        }
    }

    /// Whether a run's directory is certainly missing or damaged. A read error or a newer format does not count as
    /// damage.
    private func isUseless(_ path: String) -> Bool {
        for name in ["specification", "deadline", "guard"] {
            do throws(AgentError) {
                guard let bytes = try readSmallFile("\(path)/\(name)") else { continue }
                let head = bytes.prefix { $0 != UInt8(ascii: "\n") }.split(separator: UInt8(ascii: " "))
                let words = head.map { String(decoding: $0, as: UTF8.self) }
                if words.count == 3, words[..<2] == ["gulp-run", name], let version = Int(words[2]),
                    version > GuardFormat.version
                {
                    return false
                }
            } catch { return false }
        }
        do throws(GuardError) { _ = try RunDirectory(adopting: path) } catch { return true }
        return false
    }
}

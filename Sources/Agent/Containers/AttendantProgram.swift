import Foundation
import Guard
import LocalNode
import NIOCore

extension Containers {
    /// Runs `gulpd attend-container RUN-DIRECTORY`, and returns the container's exit code. As with `docker run`, 125
    /// says that there is none. It also runs `gulpd attend-command`, and returns nil for any other command.
    package static func attendantMain(_ arguments: [String]) async -> Int32? {
        if arguments.count > 2, arguments[1] == CommandPlan.attendantCommand {
            NIOSingletons.groupLoopCountSuggestion = 1
            return await CommandSupervisor.main(Array(arguments[2...]))
        }
        guard arguments.count == 3, arguments[1] == attendantCommand else { return nil }
        let directory = arguments[2]
        NIOSingletons.groupLoopCountSuggestion = 1
        guard let run = try? RunDirectory(adopting: directory),
            let plan = try? ContainerPlan(environment: run.specification.environment),
            let engine = ContainerEngine(plan.engine), getenv("GULP_RUN") != nil
        else {
            RunLog.say("\(directory) holds no run for this process; only the agent starts `gulpd \(attendantCommand)`")
            return 125
        }
        let attendant = ContainerSupervisor(run, plan, engine)
        let sources = [SIGTERM, RunDirectory.attendantKillSignal].map { number in
            // On Linux a dispatch source installs its own signal handler. An earlier signal terminates this process, so no
            // request to stop is lost.
            let source = DispatchSource.makeSignalSource(signal: number, queue: .global())
            source.setEventHandler { Task { await attendant.endContainer(byForce: number != SIGTERM) } }
            source.resume()
            return source
        }
        defer { withExtendedLifetime(sources) {} }
        return await attendant.attend().code ?? 125
    }
}

/// The attendant's standard output and standard error, which the guard writes to the run's log.
enum RunLog {
    /// Adds a line of our own.
    static func say(_ text: String) { copy(ByteBuffer(string: "gulp: \(text)\n"), isError: true) }

    /// Blocks while the pipe is full, so that a container cannot write faster than the log takes it.
    static func copy(_ bytes: ByteBuffer, isError: Bool) {
        var bytes = bytes
        while bytes.readableBytes > 0 {
            let count = bytes.withUnsafeReadableBytes { write(isError ? 2 : 1, $0.baseAddress, $0.count) }
            guard count > 0 || errno == EINTR else { return }
            bytes.moveReaderIndex(forwardBy: max(0, count))
        }
    }
}

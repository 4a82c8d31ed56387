import Foundation

/// Makes every `fsync` and `fdatasync` of a running process hang, until `end`.
///
/// etcd is linked statically, so no library can be loaded into it. `strace` treats both programs alike.
final class StalledSyncs {
    private let log = NSTemporaryDirectory() + "gulp-bench-\(UUID().uuidString).strace"
    private let tracer = Process()
    private let complaints = Pipe()

    /// Returns the path of `strace`.
    static func findProgram() throws(MissingTool) -> String {
        let folders = ProcessInfo.processInfo.environment["PATH", default: ""].split(separator: ":")
        let path = folders.map { "\($0)/strace" }.first(where: FileManager.default.isExecutableFile)
        guard let path else { throw MissingTool(description: "it needs strace") }
        return path
    }

    init(of process: pid_t, program: String) throws {
        tracer.executableURL = URL(filePath: program)
        tracer.arguments = [
            "-f", "-qq", "-o", log, "-p", "\(process)", "-e", "trace=fdatasync,fsync",
            "-e", "inject=fdatasync,fsync:delay_enter=600s",
        ]
        tracer.standardError = complaints
        try tracer.run()
        RunningServers.began(tracer.processIdentifier)
    }

    deinit {
        end()
        try? FileManager.default.removeItem(atPath: log)
    }

    /// Throws unless a sync hangs.
    func requireStall() throws {
        guard tracer.isRunning else {
            let said = String(decoding: complaints.fileHandleForReading.readDataToEndOfFile(), as: UTF8.self)
                .trimmingCharacters(in: .whitespacesAndNewlines)
            if said.contains("Operation not permitted") {
                throw MissingTool(description: "strace may not attach to a process; run the bench as root")
            }
            throw BenchError("strace ended: \(said)")
        }
        guard try String(contentsOfFile: log, encoding: .utf8).contains("sync(") else {
            throw BenchError("no sync was delayed")
        }
    }

    func end() {
        if tracer.isRunning {
            kill(tracer.processIdentifier, SIGKILL)
            tracer.waitUntilExit()
        }
        RunningServers.ended(tracer.processIdentifier)
    }
}

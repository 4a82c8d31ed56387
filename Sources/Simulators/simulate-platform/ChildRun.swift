import Foundation

/// Runs a scenario in a process of its own. A simulation takes over its process for good, and a trap must end only one run.
enum ChildRun {
    static let flag = "--in-this-process"
    /// A run takes up to two minutes on a busy machine. A run of this length waits for a real thread, or loops.
    private static let longestSeconds: UInt32 = 600

    /// Starts the child, and waits for it.
    static func result(of scenario: Scenario, showsTimeline: Bool) throws -> RunResult {
        let folder = try makeFolder()
        defer { try? FileManager.default.removeItem(atPath: folder) }
        try scenario.description.write(toFile: "\(folder)/scenario", atomically: false, encoding: .utf8)
        let process = Process()
        process.executableURL = URL(fileURLWithPath: "/proc/self/exe").resolvingSymlinksInPath()
        process.arguments = [flag, folder] + (showsTimeline ? ["--timeline"] : [])
        // Otherwise each process would iterate its sets and dictionaries in another order.
        let settings = ["SWIFT_DETERMINISTIC_HASHING": "1", "SWIFT_BACKTRACE": "enable=no"]
        process.environment = ProcessInfo.processInfo.environment.merging(settings) { $1 }
        let errors = Pipe()
        process.standardError = showsTimeline ? FileHandle.standardError : errors
        try process.run()
        let complaint = showsTimeline ? Data() : errors.fileHandleForReading.readDataToEndOfFile()
        process.waitUntilExit()
        if let json = FileManager.default.contents(atPath: "\(folder)/result") {
            return try JSONDecoder().decode(RunResult.self, from: json)
        }
        let reason = String(decoding: complaint, as: UTF8.self).split(separator: "\n").first ?? "see --timeline"
        let isOverdue = process.terminationReason == .uncaughtSignal && process.terminationStatus == SIGALRM
        let end = isOverdue ? "not ended in \(longestSeconds) s" : "ended with status \(process.terminationStatus)"
        let breach = Breach(promise: .noCrash, finding: "the run has \(end): \(reason)")
        return RunResult(breach: breach, digest: "", virtualSeconds: 0, census: [:])
    }

    /// The child's side.
    static func run(in folder: String, showsTimeline: Bool) throws -> Never {
        alarm(longestSeconds)
        let scenario = try Scenario(text: String(contentsOfFile: "\(folder)/scenario", encoding: .utf8))
        let world = World(seed: scenario.seed, folder: folder, showsTimeline: showsTimeline)
        try JSONEncoder().encode(world.run(scenario)).write(to: URL(fileURLWithPath: "\(folder)/result"))
        // The programs' tasks are still waiting, so nothing may be freed.
        withExtendedLifetime(world) { _exit(0) }
    }

    private static func makeFolder() throws -> String {
        let parent = access("/dev/shm", W_OK) == 0 ? "/dev/shm" : NSTemporaryDirectory()
        let folder = "\(parent)/gulp-simulation-\(UUID().uuidString)"
        try FileManager.default.createDirectory(atPath: folder, withIntermediateDirectories: false)
        return folder
    }
}

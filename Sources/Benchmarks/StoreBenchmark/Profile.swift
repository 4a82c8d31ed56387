import Foundation

/// A recording of all CPUs by `perf`, which tells how much of a row's time is gulpd's own to save.
final class Profile {
    /// The parts of the machine that use CPU time.
    private enum Part: String {
        /// gulpd's code with SwiftNIO and the Swift runtime, and all calls of the C library and the allocator.
        case own
        /// nghttp2, RocksDB and OpenSSL.
        case libraries
        case kernel
        /// The load generator, with its time in the kernel.
        case generator
        case idle

        private static let libraryNames = ["libnghttp2", "librocksdb", "libstdc++", "libssl", "libcrypto"]

        init(thread: Substring, object: Substring) {
            self =
                if thread == "swapper" {
                    .idle
                } else if thread == ProcessInfo.processInfo.processName {
                    .generator
                } else if object == "[kernel.kallsyms]" {
                    .kernel
                } else if Self.libraryNames.contains(where: object.hasPrefix) {
                    .libraries
                } else {
                    .own
                }
        }
    }

    private static let program = "/usr/bin/perf"

    private let file = NSTemporaryDirectory() + "gulp-bench-\(UUID().uuidString).perf"
    private let recorder = Process()

    /// Returns when the recording has begun.
    init() throws {
        guard FileManager.default.isExecutableFile(atPath: Self.program) else {
            throw BenchError("--profile needs \(Self.program); install linux-perf")
        }
        // perf starts the command when it records, and ends when the command does.
        let output = Pipe()
        recorder.executableURL = URL(filePath: Self.program)
        recorder.arguments =
            ["record", "--quiet", "--all-cpus", "--event=cpu-clock", "--freq=1999", "--clockid=monotonic"]
            + ["--no-buildid", "--output=\(file)", "--", "sh", "-c", "echo; read line"]
        recorder.standardInput = Pipe()
        recorder.standardOutput = output
        try recorder.run()
        guard try output.fileHandleForReading.read(upToCount: 1)?.isEmpty == false else {
            throw BenchError("perf cannot record all CPUs; run the bench as root")
        }
    }

    deinit {
        stop()
        try? FileManager.default.removeItem(atPath: file)
    }

    /// Ends the recording, and returns each part's percentage of all CPUs.
    /// - Parameter span: nanoseconds of the monotonic clock.
    func shares(during span: Range<Int64>) throws -> [String: Double] {
        stop()
        let (reporter, output) = (Process(), Pipe())
        let times = [span.lowerBound, span.upperBound].map { String(format: "%.6f", Double($0) / 1e9) }
        reporter.executableURL = URL(filePath: Self.program)
        reporter.arguments = [
            "report", "--quiet", "--stdio", "--input=\(file)", "--time=\(times.joined(separator: ","))",
            "--fields=overhead,comm,dso", "--field-separator=;",
        ]
        reporter.standardOutput = output
        try reporter.run()
        let report = try output.fileHandleForReading.readToEnd() ?? Data()
        reporter.waitUntilExit()
        var shares: [String: Double] = [:]
        for line in String(decoding: report, as: UTF8.self).split(separator: "\n") {
            let fields = line.split(separator: ";").map { $0.trimmingCharacters(in: [" ", "%"])[...] }
            guard fields.count == 3, let percent = Double(fields[0]) else { continue }
            shares["%" + Part(thread: fields[1], object: fields[2]).rawValue, default: 0] += percent
        }
        guard !shares.isEmpty else { throw BenchError("perf has recorded nothing") }
        return shares
    }

    private func stop() {
        guard recorder.isRunning else { return }
        try? (recorder.standardInput as? Pipe)?.fileHandleForWriting.close()
        recorder.waitUntilExit()
    }
}

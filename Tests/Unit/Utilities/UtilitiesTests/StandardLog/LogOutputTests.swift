import Dispatch
import Foundation
import Synchronization
import Testing

@testable import StandardLog

@Suite struct LogOutputTests {
    /// A log that goes to a pipe, and the pipe's other end.
    private func pipe(mostBytes: Int = 4 << 20) throws -> (LogOutput, reader: FileHandle, writer: FileHandle) {
        let pipe = Pipe()
        let writer = pipe.fileHandleForWriting
        return (LogOutput(descriptor: writer.fileDescriptor, mostBytes: mostBytes), pipe.fileHandleForReading, writer)
    }

    /// The number of lines that the log says were lost.
    private func reportedLosses(_ lines: [Substring]) throws -> Int {
        try lines.filter { $0.contains("lines of this log were lost") }.reduce(0) { sum, line in
            let fields = try JSONDecoder().decode([String: String].self, from: Data(line.utf8))
            return sum + (Int(fields["lines"] ?? "") ?? 0)
        }
    }

    @Test func linesAreWrittenInTheirOrder() throws {
        let (output, reader, writer) = try pipe()
        for number in 0..<100 { output.write("\(number)\n") }
        output.flush(within: .seconds(60))
        output.close()
        try writer.close()
        let text = String(decoding: try reader.readToEnd() ?? Data(), as: UTF8.self)
        #expect(text == (0..<100).map { "\($0)\n" }.joined())
    }

    @Test func aReaderThatDoesNotReadHoldsNobodyUpAndLearnsLaterHowMuchItMissed() throws {
        let (output, reader, writer) = try pipe(mostBytes: 10_000)
        let line = String(repeating: "x", count: 99) + "\n"
        // Far more than pipe and queue hold. This would never end if it waited for the reader.
        for _ in 0..<5_000 { output.write(line) }
        output.flush(within: .milliseconds(1))
        let reading = DispatchQueue(label: "reader")
        let read = Received()
        reading.async { read.set((try? reader.readToEnd()) ?? Data()) }
        output.flush(within: .seconds(60))
        output.close()
        try writer.close()
        reading.sync {}
        let lines = String(decoding: read.get(), as: UTF8.self).split(separator: "\n")
        let whole = lines.count { $0 + "\n" == line }
        let losses = try reportedLosses(lines)
        #expect(losses > 0 && whole + losses == 5_000)
    }

    @Test func aFullDiskLosesLinesAndIsToldOfWhenThereIsRoomAgain() async throws {
        // In the place of a disk: a descriptor that leads to /dev/full first and to a file later.
        let descriptor = open("/dev/full", O_WRONLY)
        try #require(descriptor >= 0)
        defer { close(descriptor) }
        let output = LogOutput(descriptor: descriptor, retryInterval: .milliseconds(10))
        defer { output.close() }
        for number in 0..<3 { output.write("lost \(number)\n") }
        output.flush(within: .seconds(60))

        let path = NSTemporaryDirectory() + "log-\(UUID().uuidString)"
        let file = open(path, O_WRONLY | O_CREAT | O_APPEND, 0o600)
        try #require(file >= 0)
        defer { unlink(path) }
        dup2(file, descriptor)
        close(file)
        // Without another line being logged.
        let deadline = ContinuousClock.now + .seconds(60)
        var lines: [Substring] = []
        var text = ""
        while lines.isEmpty, ContinuousClock.now < deadline {
            try await Task.sleep(for: .milliseconds(5))
            text = try String(contentsOfFile: path, encoding: .utf8)
            lines = text.split(separator: "\n")
        }
        #expect(try reportedLosses(lines) == 3)
        #expect(text.contains("No space left on device"))
        output.write("written\n")
        output.flush(within: .seconds(60))
        #expect(try String(contentsOfFile: path, encoding: .utf8) == text + "written\n")
    }
}

/// The data that a reader on another queue has read.
private final class Received: Sendable {
    private let data = Mutex(Data())
    func set(_ data: Data) { self.data.withLock { $0 = data } }
    func get() -> Data { data.withLock { $0 } }
}

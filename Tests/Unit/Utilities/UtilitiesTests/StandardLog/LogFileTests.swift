import Foundation
import Testing

@testable import StandardLog

@Suite struct LogFileTests {
    private let folder = FileManager.default.temporaryDirectory.appending(path: UUID().uuidString).path

    /// Writes lines of ten bytes, one a day from 1970-01-02 on, and returns the names in the folder.
    private func write(_ count: Int, besides others: [String] = [], _ change: (inout LogSettings.Rotation) -> Void)
        throws -> [String]
    {
        try FileManager.default.createDirectory(atPath: folder, withIntermediateDirectories: true)
        for name in others { try Data().write(to: URL(filePath: "\(folder)/\(name)")) }
        var rotation = LogSettings.Rotation()
        rotation.maxBytes = 25
        change(&rotation)
        let file = try LogFile(path: Array("\(folder)/m.log".utf8), rotation: rotation)
        defer { close(file.descriptor) }
        for day in 1...count {
            file.makeRoom(for: 10, now: Date(timeIntervalSince1970: Double(day) * 86_400))
            #expect(Glibc.write(file.descriptor, "line    \(day)\n", 10) == 10)
        }
        return try FileManager.default.contentsOfDirectory(atPath: folder).sorted()
    }

    @Test func aFullFileIsSetAsideAndNoLineIsLost() throws {
        defer { try? FileManager.default.removeItem(atPath: folder) }
        let names = try write(5) { _ in }
        #expect(names == ["m-1970-01-04T00-00-00.000.log", "m-1970-01-06T00-00-00.000.log", "m.log"])
        let text = try names.map { try String(contentsOfFile: "\(folder)/\($0)", encoding: .utf8) }.joined()
        #expect(text == (1...5).map { "line    \($0)\n" }.joined())
    }

    @Test func onlyTheLogsOwnSurplusFilesAreDeleted() throws {
        defer { try? FileManager.default.removeItem(atPath: folder) }
        let others = ["m-1970-01-01T00-00-00.000.log.keep", "m-notes.log", "n-1970-01-01T00-00-00.000.log"]
        let names = try write(7, besides: others) {
            $0.maxOldFiles = 1
            $0.compresses = true
        }
        #expect(names == (others + ["m-1970-01-08T00-00-00.000.log.gz", "m.log"]).sorted())
    }

    @Test func oldFilesExpire() throws {
        defer { try? FileManager.default.removeItem(atPath: folder) }
        let names = try write(7) { $0.maxAge = .seconds(3 * 86_400) }
        #expect(names == ["m-1970-01-06T00-00-00.000.log", "m-1970-01-08T00-00-00.000.log", "m.log"])
    }

    @Test func aMessageCannotForgeALineOfTheConsoleFormat() {
        let line = LogLine(level: .warning, caller: "A/B.swift:1", message: "a\nb", metadata: ["k": "v\n"])
        let columns = line.text(as: .console).split(separator: "\t").dropFirst()
        #expect(Array(columns) == ["warn", "A/B.swift:1", #""a\nb""#, #"{"k": "v\n"}"# + "\n"])
    }
}

import ComponentFiles
import Foundation
import SeededRandom
import Testing

@Suite final class FolderMirrorTests {
    private let root = NSTemporaryDirectory() + "mirror-\(UUID().uuidString)"
    private let files = FileManager.default

    init() throws {
        for name in ["source", "target"] {
            try files.createDirectory(atPath: "\(root)/\(name)", withIntermediateDirectories: true)
        }
    }

    deinit { try? FileManager.default.removeItem(atPath: root) }

    private func makeMirror(spareBytes: Int64 = 0, hasRoom: Bool = true) throws -> FolderMirror {
        FolderMirror(
            of: try ComponentFile(root, "source"), in: try ComponentFile(root, "target"), spareBytes: spareBytes
        ) { _, _ in hasRoom }
    }

    /// Writes into the present file, as a database does.
    private func write(_ path: String, _ text: String, isOld: Bool = false) throws {
        try Data(text.utf8).write(to: URL(fileURLWithPath: "\(root)/source/\(path)"))
        guard isOld else { return }
        try files.setAttributes(
            [.modificationDate: Date(timeIntervalSince1970: 1)], ofItemAtPath: "\(root)/source/\(path)")
    }

    private func content(of side: String) throws -> [String: String] {
        var found: [String: String] = [:]
        for path in try files.subpathsOfDirectory(atPath: "\(root)/\(side)") {
            let whole = "\(root)/\(side)/\(path)"
            var status = stat()
            lstat(whole, &status)
            let link: String? = try? files.destinationOfSymbolicLink(atPath: whole)
            let text: String = link ?? (try? String(contentsOfFile: whole, encoding: .utf8)) ?? ""
            found[path] = "\(status.st_mode) \(status.st_mtim.tv_sec) \(text)"
        }
        return found
    }

    @Test(arguments: 1...10) func eachPassEqualsTheSourceAndNeverWritesToIt(seed: UInt64) throws {
        var random = SplitMix64(seed: seed)
        var mirror = try makeMirror(spareBytes: seed.isMultiple(of: 2) ? 200_000 : 0)
        let paths = ["a", "b", "c", "a/x", "a/y", "b/x", "a/x/z"]
        for round in 0..<20 {
            for _ in 0..<3 {
                let (path, other) = (paths.randomElement(using: &random)!, paths.randomElement(using: &random)!)
                let (whole, second) = ("\(root)/source/\(path)", "\(root)/source/\(other)")
                switch Int.random(in: 0..<8, using: &random) {
                case 0: mkdir(whole, 0o750)
                case 1: try? files.removeItem(atPath: whole)
                case 2: rename(whole, second)
                case 3: link(whole, second)
                case 4: symlink("/nowhere/\(round)", whole)
                case 5: try? write(path, "old \(round)", isOld: true)
                default: try? write(path, String(repeating: "\(round)", count: .random(in: 0..<40_000, using: &random)))
                }
            }
            let before = try content(of: "source")
            _ = try mirror.update(isQuick: Bool.random(using: &random))
            #expect(try content(of: "target") == before && content(of: "source") == before)
        }
    }

    @Test func aPassNamesWhatHasChangedAlsoUnderTheSameSizeAndTime() throws {
        try write("rows", "one")
        var mirror = try makeMirror()
        _ = try mirror.update()
        #expect(try mirror.update().changed.isEmpty)
        var status = stat()
        stat("\(root)/source/rows", &status)
        try write("rows", "two")
        utimensat(AT_FDCWD, "\(root)/source/rows", [status.st_atim, status.st_mtim], 0)
        #expect(try mirror.update().changed == ["rows"])
    }

    @Test func anOldFileOutlastsItsDeletionAndALaterWriteToOneIsFound() throws {
        let database = "SQLite format 3\0" + String(repeating: " ", count: 496)
        for (name, text) in [("photo", "old"), ("log", "old"), ("notes", database)] {
            try write(name, text, isOld: true)
        }
        var mirror = try makeMirror()
        let pass = try mirror.update()
        #expect(mirror.databases == ["notes"])
        try files.removeItem(atPath: "\(root)/source/photo")
        // The clock of files lags by a tick.
        usleep(30_000)
        for name in ["log", "notes"] { try write(name, "new") }
        #expect(try mirror.filesWritten(since: pass.began) == ["log"])
        #expect(try content(of: "target")["photo"]?.hasSuffix("old") == true)
    }

    @Test func withoutRoomNothingIsCopiedAndAPassEndsAtItsDeadline() throws {
        try write("rows", "one")
        var mirror = try makeMirror(hasRoom: false)
        _ = try mirror.update()
        #expect(try files.attributesOfItem(atPath: "\(root)/source/rows")[.referenceCount] as? UInt == 2)
        #expect(throws: FolderMirror.Interruption.self) { try mirror.update { false } }
    }
}

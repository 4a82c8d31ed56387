import AtomicFiles
import Foundation
import Testing

final class AtomicFilesTests {
    private let folder = NSTemporaryDirectory() + "/atomic-\(UUID())"
    private var path: String { folder + "/file" }

    init() throws { try FileManager.default.createDirectory(atPath: folder, withIntermediateDirectories: true) }

    deinit { try? FileManager.default.removeItem(atPath: folder) }

    private func names() throws -> [String] { try FileManager.default.contentsOfDirectory(atPath: folder).sorted() }

    @Test(arguments: [false, true])
    func aFileGetsItsContentAndMode(isDurable: Bool) throws {
        try AtomicFile.replace(path, with: [1, 2, 3], isDurable: isDurable)
        try AtomicFile.replace(path, with: [4], mode: 0o666, isDurable: isDurable)
        #expect(FileManager.default.contents(atPath: path) == Data([4]))
        var status = stat()
        stat(path, &status)
        #expect(status.st_mode & 0o777 == 0o666)
        #expect(try names() == ["file"])
    }

    @Test func aLinkInPlaceOfTheDraftIsNotFollowed() throws {
        try AtomicFile.replace(folder + "/other", with: [1], isDurable: false)
        try #require(symlink(folder + "/other", path + ".new") == 0)
        try AtomicFile.replace(path, with: [2], isDurable: false)
        #expect(FileManager.default.contents(atPath: folder + "/other") == Data([1]))
        #expect(FileManager.default.contents(atPath: path) == Data([2]))
    }

    @Test func aFailureNamesItsCauseAndLeavesNoDraft() throws {
        try #require(mkdir(path, 0o700) == 0)
        let failure = #expect(throws: AtomicFile.Failure.self) {
            try AtomicFile.replace(self.path, with: [1], isDurable: true)
        }
        #expect(failure?.number == EISDIR && failure?.path == path)
        #expect(try names() == ["file"])
    }
}

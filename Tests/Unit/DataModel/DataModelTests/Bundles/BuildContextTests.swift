import Foundation
import LaunchModel
import Synchronization
import Testing

@testable import Bundles

@Suite final class BuildContextTests {
    private let root = NSTemporaryDirectory() + "/context-\(UUID())"

    deinit { try? FileManager.default.removeItem(atPath: root) }

    private func write(_ files: [String: String]) throws {
        for (path, text) in files {
            let url = URL(fileURLWithPath: "\(root)/\(path)")
            try FileManager.default.createDirectory(
                at: url.deletingLastPathComponent(), withIntermediateDirectories: true)
            try Data(text.utf8).write(to: url)
        }
    }

    @Test func patternsStartAtTheRootAndAnExceptionReachesIntoAnIgnoredFolder() throws {
        let kept = ["docker/Dockerfile", "src/a.md", "src/build/b", "README.md", "vendor/keep/c"]
        let ignored = ["a.md", "build/b", "src/x/y.log", "z.tmp", "src/z.tmp", "vendor/other/c", "docker/notes"]
        try write(Dictionary(uniqueKeysWithValues: (kept + ignored).map { ($0, "") }))
        try write([
            ".dockerignore":
                "# notes\r\n*.md\r\n! README.md \n./build/\n**/*.log\n**.tmp\nvendor\n!vendor/keep\ndocker\n.*"
        ])
        let context = try BuildContext(dockerfile: "docker/Dockerfile", isUpload: false) {
            FileManager.default.contents(atPath: "\(self.root)/\($0)").map(Array.init)
        }
        #expect(Set(try context.pack(root).files().map(\.path)) == Set(kept + [".dockerignore"]))
    }

    private func uploaded(ignoring lines: [String], budget: IgnoreBudget) throws -> BuildContext {
        let bytes = Array(lines.joined(separator: "\n").utf8)
        return try BuildContext(dockerfile: "", isUpload: true, budget: budget) { _ in bytes }
    }

    @Test func theExceptionsOfSeveralFilesCountForOneBudget() throws {
        let lines = (0..<1_000).map { "!keep\($0)/a" } + ["*"]
        let budget = IgnoreBudget(steps: 15_000)
        let first = try uploaded(ignoring: lines, budget: budget)
        let second = try uploaded(ignoring: lines, budget: budget)
        #expect(try first.needs("other", isFolder: true) == false)
        #expect(throws: BundleError.self) { try second.needs("other", isFolder: true) }
    }

    @Test func aLargeProjectTakesATenthOfAnArchivesBudget() throws {
        let lines = (0..<90).map { "build\($0)" } + (0..<10).map { "**/*.log\($0)" }
        let context = try uploaded(ignoring: lines, budget: IgnoreBudget(steps: 50_000_000))
        var included = 0
        for number in 0..<50_000 where try context.includes("src/app/p\(number / 50)/f\(number).js") { included += 1 }
        #expect(included == 50_000)
    }

    private func pack(dockerfile: String = "Dockerfile") throws -> (bundle: PackedBundle, lacksGit: Bool) {
        let context = try BuildContext(dockerfile: dockerfile, isUpload: false) {
            FileManager.default.contents(atPath: "\(self.root)/app/\($0)").map(Array.init)
        }
        return (try context.pack("\(root)/app"), context.lacksGit)
    }

    @Test func aPlainContextIsAPlainBundle() throws {
        try write(["app/Dockerfile": "FROM a"])
        chmod("\(root)/app/Dockerfile", 0o644)
        let plain = try PackedBundle(entries: [
            .init(path: "Dockerfile", content: .file(Array("FROM a".utf8), isExecutable: false))
        ])
        #expect(try pack().bundle.bundle == plain.bundle)
    }

    @Test func modesLinksAndAnOutsideDockerfileReachTheNode() throws {
        try write(["Dockerfile": "FROM a", "Dockerfile.dockerignore": "b", "app/key": "", "app/b": "", "out/.keep": ""])
        chmod("\(root)/app/key", 0o600)
        symlink("/srv/store", "\(root)/app/store")
        let context = try PackedContext(pack(dockerfile: "../Dockerfile").bundle)
        #expect(
            try context.text(at: ".megam-build/Dockerfile") == Array("FROM a".utf8) && context.outwardLink == "store")
        let archive = try context.tar { _, _ in 1_000_000_000 }
        try Data(archive.read(0..<archive.status().st_size)).write(to: URL(fileURLWithPath: "\(root)/a.tar"))
        try Process.run(URL(fileURLWithPath: "/bin/tar"), arguments: ["-xpf", "\(root)/a.tar", "-C", "\(root)/out"])
            .waitUntilExit()
        #expect(Set(try FileManager.default.contentsOfDirectory(atPath: "\(root)/out")) == [".keep", "key", "store"])
        let key = try #require(try OpenFile("\(root)/out").status(of: "key"))
        #expect(key.st_mode & 0o777 == 0o600 && key.st_mtim.tv_sec == 1_000_000_000)
    }

    @Test(arguments: ["real", "../outside"]) func aDockerfileBelowALinkTravelsAsACopy(target: String) throws {
        try write(["app/\(target)/Dockerfile": "FROM a"])
        symlink(target, "\(root)/app/docker")
        let bundle = try pack(dockerfile: "docker/Dockerfile").bundle
        #expect(try PackedContext(bundle).text(at: FileBundle.outsideDockerfile) == Array("FROM a".utf8))
        _ = try bundle.tar()
    }

    @Test func aLargeHistoryTravelsOnlyIfTheDockerfileNamesIt() throws {
        try write(["app/Dockerfile": "FROM a\nCOPY . .", "app/.git/pack": ""])
        #expect(try pack().bundle.files().contains { $0.path == ".git/pack" })
        truncate("\(root)/app/.git/pack", 65 << 20)
        let (bundle, lacksGit) = try pack()
        #expect(lacksGit && bundle.bundle.bytes < 1_000)
        try write(["app/Dockerfile": "FROM a\nRUN --mount=source=.git,target=.git git describe"])
        #expect(try !pack().lacksGit)
    }

    @Test(arguments: ["file", "link/below", "missing/below", "../above", "."])
    func aForgedLinkLeadsNoFileElsewhere(path: String) throws {
        let details = PackedContext.Details(links: [path: "/", "link": "/etc"])
        let bundle = try PackedBundle(entries: [
            .init(path: "file", content: .file([], isExecutable: false)),
            .init(path: PackedContext.detailsPath, content: .file(details.json, isExecutable: false)),
        ])
        #expect(throws: BundleError.self) { try bundle.tar() }
    }

    @Test func noPartPutsALinkInThePlaceOfAnotherPartsFolder() throws {
        let parts = [
            try PackedBundle(entries: [.init(path: "a", content: .link("b"))]),
            try PackedBundle(entries: [.init(path: "a/file", content: .file([], isExecutable: false))]),
        ]
        #expect(throws: BundleError.self) {
            try PackedContext(parts: parts.map(\.bundle)) { $0 == parts[0].bundle ? parts[0] : parts[1] }
        }
    }

    @Test func aDamagedFileOfAPartIsReportedAndNotUsed() throws {
        let part = try PackedBundle(entries: [.init(path: "Dockerfile", content: .file([1, 2], isExecutable: false))])
        let reported = Mutex<[FileBundle]>([])
        let context = try PackedContext(
            parts: [part.bundle], open: { _ in part }, onDamage: { damaged in reported.withLock { $0.append(damaged) } }
        )
        #expect(try context.text(at: "Dockerfile") == [1, 2])
        #expect(pwrite(part.file.descriptor, "x", 1, Bundles.signature.count) == 1)
        #expect(throws: BundleError.self) { try context.text(at: "Dockerfile") }
        #expect(throws: BundleError.self) { try context.tar { _, _ in 0 } }
        #expect(reported.withLock { $0 } == [part.bundle, part.bundle])
    }

    @Test func changesComeInBatchesWithFoldersFirst() throws {
        func tree(_ sizes: [String: Int]) throws -> ContextTree {
            let entries: [BundleEntry] = sizes.map {
                .init(path: $0.key, content: .file([UInt8](repeating: 1, count: $0.value), isExecutable: false))
            }
            return try PackedContext(PackedBundle(entries: entries)).tree
        }
        let earlier = try tree(["same": 50, "edited": 1])
        let later = try tree(["same": 50, "edited": 10, "new/a": 4, "new/b": 6, "new/c": 1])
        let batches = later.changes(since: earlier, inBatchesOf: 10).map { $0.map(\.description) }
        #expect(batches == [["edited"], ["new", "new/a", "new/b"], ["new/c"]])
        #expect(later.changes(since: later, inBatchesOf: 10) == [[]])
    }

    @Test func tarUnpacksLongNamesLinksAndPrograms() throws {
        let long = String(repeating: "ä", count: 80) + "/" + String(repeating: "b", count: 120)
        let content = [UInt8](repeating: 7, count: 513)
        let bundle = try PackedBundle(entries: [
            BundleEntry(path: long, content: .file(content, isExecutable: true)),
            BundleEntry(path: "link", content: .link(long)), BundleEntry(path: "empty", content: .folder),
        ])
        let archive = try bundle.tar()
        try write(["out/.keep": ""])
        try Data(archive.read(0..<archive.status().st_size)).write(to: URL(fileURLWithPath: "\(root)/a.tar"))
        let tar = try Process.run(
            URL(fileURLWithPath: "/bin/tar"), arguments: ["-xf", "\(root)/a.tar", "-C", "\(root)/out"])
        tar.waitUntilExit()
        #expect(tar.terminationStatus == 0)
        #expect(FileManager.default.contents(atPath: "\(root)/out/link") == Data(content))
        #expect(FileManager.default.isExecutableFile(atPath: "\(root)/out/link"))
        #expect(FileManager.default.fileExists(atPath: "\(root)/out/empty"))
    }
}

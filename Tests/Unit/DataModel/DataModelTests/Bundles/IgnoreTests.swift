import Foundation
import SeededRandom
import Testing

@testable import Bundles

@Suite final class IgnoreTests {
    private let root = NSTemporaryDirectory() + "/ignore-\(UUID())"

    deinit { try? FileManager.default.removeItem(atPath: root) }

    private func write(_ path: String, _ text: String = "") throws {
        let url = URL(fileURLWithPath: "\(root)/\(path)")
        try FileManager.default.createDirectory(at: url.deletingLastPathComponent(), withIntermediateDirectories: true)
        try Data(text.utf8).write(to: url)
    }

    private func packedFiles() throws -> Set<String> {
        var draft = BundleDraft()
        try draft.addContents(of: root)
        return Set(draft.items.filter { !$0.value.isFolder }.keys.map(\.description))
    }

    /// Runs a script in the folder, and returns its output split at NUL.
    private func shell(_ script: String) throws -> Set<String> {
        let (process, output) = (Process(), Pipe())
        process.executableURL = URL(fileURLWithPath: "/bin/sh")
        process.arguments = ["-c", "cd \"$0\" && \(script)", root]
        process.environment = ["PATH": "/usr/bin:/bin", "GIT_CONFIG_NOSYSTEM": "1"]
        process.standardOutput = output
        try process.run()
        let bytes = output.fileHandleForReading.readDataToEndOfFile()
        process.waitUntilExit()
        try #require(process.terminationStatus <= 1)
        return Set(bytes.split(separator: 0).map { String(decoding: $0, as: UTF8.self) })
    }

    @Test(.enabled(if: FileManager.default.fileExists(atPath: "/usr/bin/git")))
    func seededPatternsLeaveOutWhatGitIgnores() throws {
        let leaves = ["ab", "a.c", "B1", ".h", "a b", "b ", "#a", "!a", "[a]", "a*", "é", "a-", "]"]
        let paths = ["", "a/", "b/", "a/a/", "a/b/", "b/a/b/", "a/b/a/"].flatMap { folder in leaves.map { folder + $0 }
        }
        for path in paths { try write(path) }
        try write(".git/paths", paths.joined(separator: "\0"))
        _ = try shell("git init -q .")
        let names = [
            "a", "b", "a", "b", "*", "**", "**", "***", "a*", "*b", "*.c", "?", "??", "a?c", "*a*", "[ab]", "[!a]*",
            "[^a-b]*",
            "[a-]*", "*[]]", "[[:upper:]][[:digit:]]", "[[:nope:]]", "[a", "[b-a]", "\\[a]", "\\#a", "#a", "\\!a",
            "a\\*", "a b",
            "b ", "b\\ ", "é", ".*", "a\\", "[\\]]", "a[/]b", "*[[:punct:]]", "", "**b",
        ]
        var random = SplitMix64(seed: 27)
        func pattern() -> String {
            func maybe(_ text: String) -> String { Int.random(in: 0..<4, using: &random) == 0 ? text : "" }
            let count = [1, 1, 2, 2, 3, 4].randomElement(using: &random) ?? 1
            let middle = (0..<count).compactMap { _ in names.randomElement(using: &random) }.joined(separator: "/")
            return [maybe("!"), maybe("/"), middle, maybe("/"), maybe("\r"), "\n"].joined()
        }
        var outcomes: Set<Int> = []
        for _ in 0..<(ProcessInfo.processInfo.environment["GULP_LONG"] == nil ? 40 : 1_500) {
            let files = ["", "a/"].map { ($0, (0..<6).map { _ in pattern() }.joined()) }
            for (folder, text) in files {
                for name in [".gitignore", ".megamignore"] { try write(folder + name, text) }
            }
            let ignored = try shell("git check-ignore -z --stdin <.git/paths")
            let differing = Set(paths).subtracting(try packedFiles()).symmetricDifference(ignored)
            try #require(differing.isEmpty, "\(files)")
            outcomes.insert(ignored.count)
        }
        #expect(outcomes.count > 10)
    }

    @Test func aRefusalSuggestsTheLineThatLiftsIt() throws {
        try write("app.py")
        try write(".venv/bin/activate")
        try FileManager.default.createSymbolicLink(
            atPath: "\(root)/.venv/bin/python", withDestinationPath: "/usr/bin/python3")
        let error = #expect(throws: BundleError.self) { try packedFiles() }
        #expect(error?.description.contains("list .venv in \(root)/.megamignore") == true)
        try write(".megamignore", "\u{FEFF}.venv\r\n")
        #expect(try packedFiles() == ["app.py", ".megamignore"])
    }

    @Test func clutterIsPointedOutUntilThereIsAnIgnoreFile() throws {
        func advice(_ paths: String...) throws -> String? {
            try PackedBundle(entries: paths.map { BundleEntry(path: $0, content: .file([], isExecutable: false)) })
                .adviceOnClutter()
        }
        #expect(try advice("app/__pycache__/a.pyc", ".env")?.contains(".env, __pycache__") == true)
        #expect(try advice("node_modules/a.js") == nil)
        #expect(try advice(".env", ".megamignore") == nil)
    }

    @Test func anUploadsPatternsCannotTakeForEver() throws {
        var rules = IgnoreRules(isUpload: true)
        let file = Array(String(repeating: "#", count: 65_536).utf8)
        #expect(throws: BundleError.self) { try rules.add(file + [10], path: "x") }
        #expect(throws: BundleError.self) { for _ in 0..<10 { try rules.add(file, path: "x") } }
    }
}

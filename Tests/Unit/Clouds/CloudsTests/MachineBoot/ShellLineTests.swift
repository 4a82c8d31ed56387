import Foundation
import Testing

@testable import MachineBoot

@Suite struct ShellLineTests {
    private static let script = #"printf '%s\n' 'a "b"  $c \n `d`'"# + "\necho second\n"
    private static let output = [#"a "b"  $c \n `d`"#, "second"]

    /// Runs a line as a user with this id. Its sudo only says that it was called.
    private func run(_ line: String, asUser id: Int) async throws -> (lines: [String], succeeded: Bool) {
        try await Scene().run("id() { echo \(id); }\nsudo() { echo by sudo; \"$@\"; }\n\(line)\n")
    }

    @Test func oneLineRunsTheWholeScriptAsRoot() async throws {
        let line = ShellLine.running(Self.script)
        #expect(!line.contains("\n"))
        let direct = try await run(line, asUser: 0)
        #expect(direct.succeeded)
        #expect(direct.lines == Self.output)
        let raised = try await run(line, asUser: 1_000)
        #expect(raised.lines == ["by sudo"] + Self.output)
    }

    @Test func aDamagedLineRunsNothing() async throws {
        let packed = ShellLine.pack(Self.script)
        // Without its last bytes gzip would still print the script, and only then fail.
        let line = ShellLine.running(Self.script).replacingOccurrences(of: packed, with: String(packed.dropLast(4)))
        let result = try await run(line, asUser: 0)
        #expect(!result.succeeded)
        #expect(!result.lines.contains("second"))
    }
}

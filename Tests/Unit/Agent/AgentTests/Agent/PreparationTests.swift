import Foundation
import LaunchModel
import LocalNode
import Testing

@testable import Agent

@Suite struct PreparationTests {
    private let web = Scene.instance

    @Test func secretsAreHiddenWholeByLineAndCutOff() {
        let redaction = Redaction(["swordfish-42", "{\nfirst line\n}", ""])
        let texts = ["a swordfish-42 b\n", "{ first line", "cut: swordfis", "s\u{1B}s"]
        #expect(texts.map(redaction.excerpt) == ["a *** b", "{ ***", "cut: ***", "s s"])
        #expect(redaction.hiding("abc swordfish-42 more", limitBytes: 6) == "abc ***…")
    }

    @Test func twoAgentsNeverGiveTheSamePortEvenBeforeAnybodyListens() throws {
        let (first, http) = (PortClaims(61_000...65_535), [PortSpecification(name: "http")])
        let ports = try first.assign(http, to: web, last: [:])
        let number = try #require(ports["http"])
        #expect(throws: AgentError.self) { try PortClaims(number...number).assign(http, to: web, last: ports) }
        #expect(try first.assign(http, to: web, last: ports) == ports)
    }

    @Test func aDirectoryIsKeptEvenIfItsNameIsTaken() throws {
        let data = try DataDirectory(NSTemporaryDirectory() + "agent-kept-\(UUID().uuidString)")
        defer { try? removeIfPresent(data.path) }
        for content: UInt8 in [1, 2] {
            try makeDirectory(data.folder(of: web), mode: 0o700)
            try replaceFile(data.folder(of: web) + "/file", [content])
            _ = try data.keep(web, token: 7)
        }
        let kept = try data.movedAway().keys.sorted().map { try readSmallFile(data.keptDirectory($0) + "/file") }
        #expect(kept == [[1], [2]])
    }

    @Test func writingAndDeletingFollowNoLinkAndReachBeyondTheLongestPath() throws {
        let root = NSTemporaryDirectory() + "agent-tree-\(UUID().uuidString)"
        let (tree, other, name) = (root + "/tree", root + "/other", String(repeating: "x", count: 200))
        for path in [root, tree] { try makeDirectory(path, mode: 0o700) }
        defer { try? removeIfPresent(root) }
        for _ in 0..<25 {
            try #require(mkdir(other, 0o700) == 0 && rename(tree, "\(other)/\(name)") == 0 && rename(other, tree) == 0)
        }
        try replaceFile(other, [1])
        try #require(symlink(other, tree + "/file.new") == 0 && symlink(root, tree + "/up") == 0)
        try replaceFile(tree + "/file", [2])
        try removeIfPresent(tree)
        #expect(try readSmallFile(other) == [1] && access(tree, F_OK) != 0)
    }
}

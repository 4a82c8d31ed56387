import ArgumentParser
import CloudModel
import Foundation
import LaunchModel
import Testing

@testable import MegamCommands

@Suite struct AdviceTests {
    /// What a person puts in place of the words in capitals.
    private static let blanks = [
        "FILE": "shop.yaml", "N": "2", "DOMAIN": "example.com", "URL": "https://example.com/acme",
        "VOLUME": "shop.db.0:data", "KIND": "local",
    ]

    private func step(_ action: NextStep.Action) -> NextStep {
        let names: [NextStep.Action: String] = [
            .grantPermission: "root", .raiseQuota: "cores", .changeWildcardService: "nip.io",
        ]
        var step = NextStep(
            action, instance: InstanceID("shop.db.0"), node: "n1", name: names[action] ?? "data", organisation: "acme")
        step.incident = 7
        return step
    }

    @Test(arguments: NextStep.Action.allCases) func eachCommandOfTheAdviceIsTypedAndParses(action: NextStep.Action)
        throws
    {
        try check(step(action).text, names: step(action).commands)
    }

    @Test(arguments: PoolReason.Kind.allCases) func eachCommandInAPoolsReasonIsTypedAndParses(kind: PoolReason.Kind)
        throws
    {
        let reason = PoolReason(kind, pool: "workers", machine: "m1", instance: InstanceID("shop.db.0"), detail: "ec2")
        try check(reason.description, names: reason.commands)
    }

    private func check(_ text: String, names commands: [[String]]) throws {
        let project = NSTemporaryDirectory() + "advice-\(UUID().uuidString)"
        try FileManager.default.createDirectory(atPath: project, withIntermediateDirectories: true)
        defer { try? FileManager.default.removeItem(atPath: project) }
        try Data().write(to: URL(fileURLWithPath: "\(project)/compose.yaml"))
        var rest = text
        for words in commands {
            let line = (["megam"] + words).joined(separator: " ")
            let range = try #require(rest.firstRange(of: line), "the sentence lacks \(line)")
            rest.removeSubrange(range)
            // A person runs `deploy` in the project's folder.
            let filled: [String] = words.map { Self.blanks[$0] ?? $0 } + (words == ["deploy"] ? [project] : [])
            try Megam.checkCommand(filled)
            #expect(throws: Never.self, "\(line)") { try Megam.parseAsRoot(filled) }
        }
        #expect(!rest.contains("megam "), "give its command a row in `commands`: \(text)")
    }
}

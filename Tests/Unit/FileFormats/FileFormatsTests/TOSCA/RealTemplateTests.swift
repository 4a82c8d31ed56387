import AssemblySources
import Foundation
import TOSCA
import TestFiles
import Testing

/// A template of another project. They are in `shared/tosca` beside the repository, with an index.
struct RealTemplate {
    static let folder = TestFiles.shared + "/tosca"

    static func names() throws -> [String] {
        try String(contentsOfFile: folder + "/INDEX.tsv", encoding: .utf8).split(separator: "\n").dropFirst().map {
            String($0.prefix { $0 != "\t" })
        }
    }

    let name: String
    var entry: String?
    var files: [String: [UInt8]] = [:]

    init(_ name: String) throws {
        self.name = name
        let parts = name.split(separator: "/", maxSplits: 1).map(String.init)
        let bytes = Array(try Data(contentsOf: URL(fileURLWithPath: "\(Self.folder)/\(name)")))
        if Archive.isArchive(bytes) {
            for each in try Archive.entries(of: bytes) {
                if case .file(let bytes, _) = each.content { files[each.path] = bytes }
            }
        } else if parts.count == 1 {
            (entry, files) = (name, [name: bytes])
        } else {
            entry = parts[1]
            let root = "\(Self.folder)/\(parts[0])"
            for path in try FileManager.default.subpathsOfDirectory(atPath: root) {
                files[path] = FileManager.default.contents(atPath: "\(root)/\(path)").map(Array.init)
            }
        }
    }

    func read(inputs: [String: String] = [:]) -> Reading {
        TOSCA.read(entry: entry, in: TemplateFiles(files), inputs: inputs, requiresInputs: false)
    }
}

/// The conclusions of the index. Tests/EndToEnd/Launches/test_check.py compares its other columns with `megam check`.
@Suite(.enabled(if: TestFiles.hasShared, "there is no folder ../shared"))
struct RealTemplateTests {
    @Test func eachGivesTheConclusionOfTheIndex() throws {
        let scenarios = try Scenario.all(in: "real")
        #expect(scenarios.map(\.testDescription) == (try RealTemplate.names()))
        for scenario in scenarios {
            let reading = try RealTemplate(scenario.testDescription).read(inputs: scenario.inputs)
            for difference in scenario.differences(from: reading, allowsOtherWarnings: true) {
                Issue.record("\(scenario.testDescription): \(difference)")
            }
        }
    }

    @Test func theNestedSystemHasEighteenNodesOnceItIsMended() throws {
        var template = try RealTemplate("nested-topologies/system.yaml")
        var text = String(decoding: template.files["system.yaml"] ?? [], as: UTF8.self)
        for (type, line) in [
            ("Database", "properties: {name: a}"),
            ("Transaction", "capabilities: {message_receiver: {properties: {server_ip: b}}}"),
        ] {
            text = text.replacingOccurrences(of: "type: example.\(type)", with: "\(line)\n      type: example.\(type)")
        }
        template.files["system.yaml"] = Array(text.utf8)
        let reading = template.read()
        #expect(reading.errors == [] && reading.topology.nodes.count == 18)
        #expect(reading.facts.contains("mq.tran_app.receiver2 > trans2.app.message_receiver"))
    }

    @Test func theFirstWaveNeedsOnlyItsHost() throws {
        let relationships = try RealTemplate("opera-order/service.yaml").read().topology.relationships
        #expect(
            (1...14).filter { n in relationships.count { $0.source == "hello-\(n)" } == 1 } == [1, 2, 3, 4, 8, 9, 10])
    }
}

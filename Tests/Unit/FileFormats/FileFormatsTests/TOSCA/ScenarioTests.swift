import Foundation
import TOSCA
import Testing

/// A template with all that reading it must give. In the files of `Scenarios`:
///
/// - `== TITLE` begins a scenario, and its file `main.yaml`, which is given a version unless it has one.
/// - `-- PATH` begins another file. Without `main.yaml` the files are a CSAR.
/// - `<= NAME=VALUE` gives an input.
/// - `=> FACT` is one of ``Reading/facts``.
/// - `# error: WORDS` and `# warning: WORDS` mark the lines of findings. There must be no others.
/// - `!! FILE:LINE error: WORDS` marks a line that is not in the scenario.
struct Scenario: Sendable, CustomTestStringConvertible {
    var testDescription: String
    var files: [String: String] = [:]
    var inputs: [String: String] = [:]
    var facts: [String] = []
    var findings: [String] = []

    static func all(in name: String) throws -> [Scenario] {
        let url = URL(fileURLWithPath: #filePath).deletingLastPathComponent().appendingPathComponent(
            "Scenarios/\(name).txt")
        return try ("\n" + String(contentsOf: url, encoding: .utf8)).components(separatedBy: "\n== ").dropFirst().map(
            Scenario.init)
    }

    init(_ text: String) {
        let lines = text.split(separator: "\n").map(String.init)
        testDescription = lines[0]
        var (path, number) = ("main.yaml", 0)
        for line in lines.dropFirst() {
            let rest = String(line.dropFirst(3))
            switch line.prefix(3) {
            case "-- ": (path, number, files[rest]) = (rest, 0, "")
            case "<= ": inputs[String(rest.prefix { $0 != "=" })] = String(rest.drop { $0 != "=" }.dropFirst())
            case "=> ": facts.append(rest)
            case "!! ": findings.append(rest)
            default:
                let parts = line.components(separatedBy: "  # ")
                number += 1
                files[path, default: ""] += parts[0] + "\n"
                findings += parts.dropFirst().map { "\(path):\(number) \($0)" }
            }
        }
        if files["main.yaml"]?.contains("tosca_def") == false {
            files["main.yaml"]? += "tosca_definitions_version: tosca_simple_yaml_1_3\n"
        }
    }

    func read(savedBy save: (String) -> [UInt8] = { Array($0.utf8) }) -> Reading {
        TOSCA.read(
            entry: files["main.yaml"].map { _ in "main.yaml" }, in: TemplateFiles(files.mapValues(save)), inputs: inputs
        )
    }

    func differences(from reading: Reading, allowsOtherWarnings: Bool = false) -> [String] {
        var found = [("error", reading.errors), ("warning", reading.warnings)].flatMap { kind, all in
            all.map { (place: "\($0.position.file):\($0.position.line) \(kind)", text: $0.description) }
        }
        var differences: [String] = []
        for expected in findings {
            let index = found.firstIndex {
                expected.hasPrefix($0.place) && $0.text.contains(expected.dropFirst($0.place.count + 2))
            }
            if let index { found.remove(at: index) } else { differences.append("missing: \(expected)") }
        }
        differences += found.filter { !allowsOtherWarnings || $0.place.hasSuffix("error") }.map {
            "unexpected \($0) \($1)"
        }
        let known = reading.facts
        return differences
            + facts.filter { !known.contains($0) }.map { fact in
                "not true: \(fact); but \(known.filter { $0.hasPrefix(fact.prefix { $0 != " " } + " ") })"
            }
    }
}

@Test(arguments: try ["traps", "grammar", "mistakes"].flatMap(Scenario.all))
func aTemplateGivesWhatItsScenarioSays(_ scenario: Scenario) {
    for difference in scenario.differences(from: scenario.read()) { Issue.record("\(difference)") }
}

@Test func filesThatWindowsSavedReadTheSame() throws {
    for (index, scenario) in try Scenario.all(in: "traps").enumerated() {
        let reading = scenario.read { text in
            let saved = "\u{feff}" + text.replacingOccurrences(of: "\n", with: " \r\n")
            return index.isMultiple(of: 2)
                ? Array(saved.utf8) : saved.utf16.flatMap { [UInt8($0 & 255), UInt8($0 >> 8)] }
        }
        #expect(scenario.differences(from: reading) == [], "\(scenario.testDescription)")
    }
}

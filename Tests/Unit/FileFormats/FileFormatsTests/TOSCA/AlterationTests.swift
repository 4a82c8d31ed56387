import Foundation
import SeededRandom
import TOSCA
import TOSCAModel
import TestFiles
import Testing

/// One slip in one file: a line less, a name misspelt, or an indent off. Its rules see only text, not the reader's state.
private struct Alteration {
    let file: String
    let before: [String]
    var after: [String]
    /// The altered line, counted from 0. A removed line stays as an empty one, so that the others keep their numbers.
    var index: Int

    init(file: String, lines: [String], random: inout SplitMix64) {
        (self.file, before, after) = (file, lines, lines)
        let filled = lines.indices.filter { Self.indent(lines[$0]) != nil && lines[$0].contains(where: \.isLetter) }
        index = filled[random.next(below: filled.count)]
        var line = Array(lines[index])
        let letters = line.indices.filter { line[$0].isLetter }
        let letter = letters[random.next(below: letters.count)]
        switch random.next(below: 6) {
        case 0, 1: line = []
        case 2: line.remove(at: letter)
        case 3: line[letter] = line[letter] == "q" ? "z" : "q"
        case 4 where line.starts(with: "  "): line.removeFirst(1 + random.next(below: 2))
        default: line.insert(contentsOf: repeatElement(" ", count: 1 + random.next(below: 2)), at: 0)
        }
        after[index] = String(line)
    }

    /// The rule by which the alteration accounts for an error, if any does.
    func explanation(of error: Finding) -> String? {
        func indexes(_ places: [SourcePosition]) -> [Int] { places.filter { $0.file == file }.map { $0.line - 1 } }
        let (own, all) = (indexes([error.position]), indexes([error.position] + error.related))
        let (heads, body) = (heads(of: index, in: before), body(in: before) + body(in: after))
        let (next, previous) = (filled(((body.max() ?? index) + 1)..<before.count).first, filled(0..<index).last)
        let isMoved = Self.indent(before[index]) != Self.indent(after[index])
        if own.contains(index) { return "at the line" }
        if all.contains(index) { return "points to the line" }
        if all.contains(where: body.contains) { return "in the block that the line heads" }
        if error.position.element == "YAML" {
            return all.contains { $0 == next || $0 == previous || heads.contains($0) }
                ? "YAML breaks in the same block" : nil
        }
        if all.contains(where: (heads + self.heads(of: index, in: after)).contains) {
            return "at or points to a key around the line"
        }
        if isMoved,
            all.contains(where: {
                $0 == previous || previous.map { self.heads(of: $0, in: before) }?.contains($0) == true
            })
        {
            return "at the block above, which took in the lines"
        }
        let defined = Set(([index] + body).flatMap { Self.words(before[$0]).prefix(1) })
        let quoted = error.text.split(separator: "\"").dropFirst().prefix(1).flatMap { Self.words(String($0)) }
        if !defined.isDisjoint(with: quoted) { return "misses a name that the line or its block defined" }
        let named = Set(([index] + body).flatMap { Self.words(before[$0]) }.map(Self.lastPart))
        let wanted = Self.words(error.text.components(separatedBy: "; add a node").dropFirst().joined()).map(
            Self.lastPart)
        if wanted.contains(where: { $0.first?.isUppercase == true && named.contains($0) }) {
            return "misses a target of a type that the block named"
        }
        if let key = Self.words(before[index]).first, error.text.hasPrefix("lacks"), error.text.contains(key) {
            return "asks for the line's key"
        }
        if before[index].contains("tosca_definitions_version"), !before[index].contains("tosca_simple") {
            return "was hidden by the line's foreign version"
        }
        if (heads + [index]).contains(where: { before[$0].hasPrefix("imports") }), error.text.contains(" type \"") {
            return "misses an imported type"
        }
        if error.related.contains(where: { $0.element == "imports" }), error.position.file != file {
            return "points to the failed import"
        }
        return nil
    }

    /// An item of a list may stand at the indent of its key, so its dash counts a little.
    private static func indent(_ line: String) -> Int? {
        let content = line.drop(while: \.isWhitespace)
        return content.isEmpty || content.first == "#"
            ? nil : 2 * (line.count - content.count) + (content.first == "-" ? 1 : 0)
    }

    private static func words(_ text: String) -> [Substring] {
        text.split { " \u{feff}:,;[]{}\"'".contains($0) }.filter { $0 != "-" }
    }

    private static func lastPart(_ name: Substring) -> Substring { name.split(separator: ".").last ?? name }

    private func filled(_ range: Range<Int>) -> some BidirectionalCollection<Int> {
        range.lazy.filter { Self.indent(before[$0]) != nil }
    }

    private func heads(of index: Int, in lines: [String]) -> [Int] {
        var level = Self.indent(lines[index]) ?? 0
        return (0..<index).reversed().filter {
            guard let indent = Self.indent(lines[$0]), indent < level else { return false }
            level = indent
            return true
        }
    }

    private func body(in lines: [String]) -> [Int] {
        guard let level = Self.indent(lines[index]) else { return [] }
        return Array(filled((index + 1)..<lines.count).prefix { Self.indent(lines[$0]) ?? 0 > level })
    }
}

@Test(.enabled(if: TestFiles.hasShared, "there is no folder ../shared"))
func everyErrorOfAnAlteredTemplateLeadsToTheAlteration() throws {
    let templates = try RealTemplate.names().map(RealTemplate.init).map { ($0, $0.read()) }
    var counts: [String: Int] = [:]
    var (errors, explainedByChance) = (0, 0)
    for seed in 0..<(ProcessInfo.processInfo.environment["GULP_LONG"] == "1" ? 10_000 : 270) {
        var random = SplitMix64(seed: UInt64(seed))
        var (template, known) = templates[seed % templates.count]
        let paths = template.files.keys.filter {
            ($0.hasSuffix("ml") || $0.hasSuffix(".meta")) && !$0.contains("playbooks")
        }.sorted()
        let file = (random.next(below: 2) == 0 ? template.entry : nil) ?? paths[random.next(below: paths.count)]
        let lines = String(decoding: template.files[file] ?? [], as: UTF8.self).split(
            omittingEmptySubsequences: false, whereSeparator: \.isNewline
        ).map(String.init)
        let alteration = Alteration(file: file, lines: lines, random: &random)
        let decoy = Alteration(file: file, lines: lines, random: &random)
        template.files[file] = Array(alteration.after.joined(separator: "\n").utf8)
        for error in template.read().errors
        where !known.errors.contains(where: {
            $0.position.line == error.position.line && $0.position.file == error.position.file
        }) {
            errors += 1
            if decoy.explanation(of: error) != nil { explainedByChance += 1 }
            if let rule = alteration.explanation(of: error) {
                counts[rule, default: 0] += 1
            } else if known.warnings.contains(where: { $0.text == error.text && $0.position == error.position }) {
                counts["was a warning while a substitute covered it", default: 0] += 1
            } else {
                Issue.record(
                    "seed \(seed), \(file):\(alteration.index + 1) `\(lines[alteration.index])` to `\(alteration.after[alteration.index])`: \(error)"
                )
            }
        }
    }
    print(
        "\(errors) errors: \(counts.sorted { $0.value > $1.value }); another alteration explains \(explainedByChance)")
    // Rules that explained any error by any alteration would prove nothing.
    #expect(errors > 100 && explainedByChance < errors / 3)
}

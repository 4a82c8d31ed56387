import AssemblyFile
import ComposeFile
import LaunchModel
import Testing

/// The result of one reading.
private struct Outcome {
    /// nil if the file is refused.
    var specification: AssemblySpecification?
    var errors: [String] = []
    var warnings: Set<String> = []
}

private func key(of entry: String) -> String { String(entry.prefix { $0 != ":" && $0 != "=" }) }

extension ComposeVerdicts {
    fileprivate var samples: [(verdict: Substring, entry: String)] {
        rows.split(separator: "\n").map { ($0.prefix { $0 != " " }, String($0.drop { $0 != " " }.dropFirst())) }
    }

    fileprivate func read(with entry: String?) -> Outcome {
        let entries: [String] = usual.filter { key(of: $0) != entry.map(key) } + [entry].compactMap(\.self)
        var files: [String: String] = Self.files
        if section == "variable" { files[".env"] = entries.joined(separator: "\n") }
        var around = ComposeFile.Surroundings()
        around.folderName = "shop"
        around.read = { [files] in files[$0].map { Array($0.utf8) } }
        around.isFolder = { [files] in ["html", "."].contains($0) ? true : files[$0].map { _ in false } }
        around.variable = { $0 == "OF_THE_SHELL" ? "a value" : nil }
        around.workingFolder = { "." }
        around.overlays = Array(ComposeFile.listedFiles(in: around).dropFirst())
        let text: String = project.replacing("@", with: entries.joined(separator: ", "))
        do {
            let file = try ComposeFile(Array(text.utf8), file: "compose.yaml", name: nil, inputs: [:], in: around)
            guard file.errors.isEmpty else { return Outcome(errors: file.errors.map(\.text)) }
            let read = try file.read(
                advice: { _ in nil },
                packFiles: { FileBundle(digest: String(repeating: "0", count: 64), bytes: Int64($0.utf8.count)) })
            return Outcome(
                specification: read.specification,
                warnings: Set(file.warnings.map { "\($0.field) \($0.text)" }))
        } catch { return Outcome(errors: ["\(error)"]) }
    }
}

@Suite struct ComposeVerdictTests {
    @Test func eachEntryHasItsVerdict() {
        for table in ComposeVerdicts.all {
            let plain: Outcome = table.read(with: nil)
            for (verdict, entry) in table.samples {
                let outcome: Outcome = table.read(with: entry)
                let news: Set<String> = outcome.warnings.subtracting(plain.warnings)
                let found: String
                if outcome.specification == nil {
                    found = outcome.errors.contains { $0.contains("does not know") } ? "unknown" : "refused"
                } else if !news.isEmpty {
                    found = "warns"
                } else {
                    found = outcome.specification == plain.specification ? "same" : "effect"
                }
                #expect(found == verdict, "\(table.section), \(entry): \(outcome.errors) \(news)")
            }
        }
    }

    @Test(arguments: ComposeKeys.all.map(\.section))
    func theTableHasEachKeyThatMegamKnows(section: String) throws {
        let known = try #require(ComposeKeys.all.first { $0.section == section }).keys
        let sampled = ComposeVerdicts.all.filter { $0.section == section }.flatMap(\.samples).map { key(of: $0.entry) }
        #expect(known.subtracting(sampled) == [])
    }

    @Test func aKeyThatTheTableLacksIsRefusedEverywhere() {
        for table in ComposeVerdicts.all where table.section != "variable" {
            let errors: [String] = table.read(with: "of_next_year: 1").errors
            #expect(errors.contains { $0.contains("does not know") }, "\(table.section): \(errors)")
        }
    }
}

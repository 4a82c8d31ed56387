import TOSCAModel
import TextParsing

/// Finds the template within a Cloud Service Archive.
enum CSAR {
    private static let metaPaths = ["TOSCA-Metadata/TOSCA.meta", "TOSCA.meta"]

    /// The entry, followed by the `Other-Definitions`, which hold substitutes. It is empty after an error.
    static func entries(of files: TemplateFiles, report: Report) -> [String] {
        guard let path = metaPaths.first(where: files.exists) else { return onlyTemplate(in: files, report: report) }
        let whole = Element(.map([]), at: Element.Place(file: path, line: 1))
        guard let bytes = files.bytes(of: path, for: whole, report: report) else { return [] }
        guard bytes.count <= 1 << 20 else {
            report.error(whole, "is larger than 1 MiB; shorten it")
            return []
        }
        let values: [String: Element]
        do { values = parse(try TextFile.decode(bytes), file: path, report: report) } catch {
            report.add(Finding(at: SourcePosition(file: path, line: error.line), error.text))
            return []
        }
        for name in ["TOSCA-Meta-File-Version", "CSAR-Version", "Created-By"] where values[name.lowercased()] == nil {
            report.warn(whole, "should have a line \(name)")
        }
        if let version = values["csar-version"], !["1.0", "1.1"].contains(version.name.filter { $0 != "\"" }) {
            report.warn(version, "should be 1.1; the package is read as one of that version")
        }
        guard let entry = values["entry-definitions"] else {
            report.error(whole, "lacks the line `Entry-Definitions: FILE`, which names the template; add it")
            return []
        }
        var wanted = [(entry.name.filter { $0 != "\"" }, entry)]
        if let others = values["other-definitions"] {
            // Every second part lies within quotes, and is one name with its spaces.
            wanted += others.name.split(separator: "\"", omittingEmptySubsequences: false).enumerated()
                .flatMap { $0.isMultiple(of: 2) ? $1.split(separator: " ") : [$1] }.map { (String($0), others) }
        }
        let paths = wanted.compactMap { written, element in
            let path = files.find(written, from: "")
            if path == nil { report.error(element, files.absence(of: written, from: "", report: report)) }
            return path
        }
        return paths.count == wanted.count ? paths : []
    }

    private static func onlyTemplate(in files: TemplateFiles, report: Report) -> [String] {
        let names = files.list("").filter {
            !$0.hasPrefix(".") && [".yaml", ".yml"].contains(where: $0.lowercased().hasSuffix)
        }
        if names.count == 1 { return names }
        let found = names.isEmpty ? "none" : names.sorted().prefix(10).joined(separator: ", ")
        report.add(
            Finding(
                at: SourcePosition(file: ""),
                "a CSAR without \(metaPaths[0]) has exactly one YAML file at its root, but this has \(found); "
                    + "name the template itself, or add that file with a line `Entry-Definitions: FILE`"))
        return []
    }

    /// Lines of `Name: value`, by the name in lower case. An indented line without a name continues the one before it.
    private static func parse(_ text: String, file: String, report: Report) -> [String: Element] {
        var lines: [(name: String, words: [Substring], number: Int)] = []
        for (index, line) in text.split(separator: "\n", omittingEmptySubsequences: false).enumerated() {
            let content = line.drop(while: \.isWhitespace)
            guard !content.isEmpty, !content.hasPrefix("#") else { continue }
            if let colon = content.firstIndex(of: ":") {
                let words = content[colon...].dropFirst().split(whereSeparator: \.isWhitespace)
                lines.append((String(content[..<colon].prefix { !$0.isWhitespace }), words, index + 1))
            } else if line.first?.isWhitespace == true, !lines.isEmpty {
                lines[lines.count - 1].words += content.split(whereSeparator: \.isWhitespace)
            } else {
                report.add(Finding(at: SourcePosition(file: file, line: index + 1), "write the line as `Name: value`"))
            }
        }
        var values: [String: Element] = [:]
        for (name, words, number) in lines.reversed() {
            let place = Element.Place(file: file, line: number, trail: Element.Trail(nil, name))
            values[name.lowercased()] = Element(
                .scalar(words.joined(separator: " "), isPlain: false), at: place)
        }
        return values
    }
}

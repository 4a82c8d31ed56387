import Foundation
import LaunchModel
import LocalNode

/// The stages of a Dockerfile, with the images and stages that each names by `FROM`, `COPY --from` and `RUN --mount`.
///
/// It leaves out names that it cannot work out. The builder then asks their registry itself, without a login.
struct DockerfileOutline {
    private enum Source {
        case stage(Int)
        case image(String)
    }

    private static let mostImages = 32
    private static let longestName = 512

    /// Whether a step mounts files of a context or a stage.
    private(set) var mountsFiles = false
    private var stages: [[Source]] = []
    private var stageNames: [String: Int] = [:]
    private var variables: [String: String]

    /// - Parameter knowsHeredocs: false for an engine that may read their lines as instructions.
    init(_ text: String, arguments: [String: String], knowsHeredocs: Bool) {
        let architecture = AgentConfiguration.architecture ?? ""
        variables = [:]
        for side in ["TARGET", "BUILD"] {
            for (name, value) in ["OS": "linux", "ARCH": architecture, "PLATFORM": "linux/\(architecture)"] {
                variables[side + name] = arguments[side + name] ?? value
            }
        }
        var instruction = ""
        var heredocs: ArraySlice<Substring> = []
        for line in text.trimmingPrefix("\u{FEFF}").split(whereSeparator: { $0 == "\n" || $0 == "\r\n" }) {
            if let end = heredocs.first {
                if line.drop(while: { $0 == "\t" }) == end { heredocs.removeFirst() }
                continue
            }
            guard let last = line.lastIndex(where: { !$0.isWhitespace }), line.first(where: { !$0.isWhitespace }) != "#"
            else { continue }
            instruction += line[last] == "\\" ? line[..<last] : line
            if line[last] == "\\" { continue }
            read(instruction, arguments: arguments)
            if knowsHeredocs { heredocs = Self.heredocs(in: instruction)[...] }
            instruction = ""
        }
        read(instruction, arguments: arguments)
    }

    /// The images of all stages.
    var allImages: [String] { images(of: Array(stages.indices)) }

    /// Returns the images that a stage needs; for nil, the last one.
    func images(for target: String?) -> [String] {
        guard let last = target.map({ stageNames[$0.lowercased()] }) ?? stages.indices.last else { return [] }
        var needed: Set = [last]
        // A stage names only earlier ones.
        for index in stages.indices.reversed() where needed.contains(index) {
            for case .stage(let earlier) in stages[index] { needed.insert(earlier) }
        }
        return images(of: needed.sorted())
    }

    /// Returns the line `# syntax=IMAGE` at the top of a Dockerfile, and its image.
    static func frontend(of text: String) -> (line: Substring, image: String)? {
        for line in text.trimmingPrefix("\u{FEFF}").split(
            maxSplits: 3, omittingEmptySubsequences: false, whereSeparator: \.isNewline
        ).prefix(3) {
            let parts = line.filter { !$0.isWhitespace }.split(separator: "=", maxSplits: 1)
            guard parts.count == 2, parts[0].hasPrefix("#") else { return nil }
            if parts[0].lowercased() == "#syntax", ImageBuild.isImageName(String(parts[1])) {
                return (line, String(parts[1]))
            }
        }
        return nil
    }

    private func images(of indices: [Int]) -> [String] {
        var names: [String] = []
        for case .image(let name) in indices.lazy.flatMap({ stages[$0] })
        where names.count < Self.mostImages && !names.contains(name) {
            names.append(name)
        }
        return names
    }

    private mutating func read(_ instruction: String, arguments: [String: String]) {
        let words = instruction.filter { !"\"'".contains($0) }.split(whereSeparator: \.isWhitespace)
        let flags = words.dropFirst().prefix { $0.hasPrefix("--") }
        let operands = words.dropFirst(1 + flags.count)
        switch words.first?.uppercased() {
        case "ARG":
            for operand in operands {
                let name = String(operand.prefix { $0 != "=" })
                let value = Self.expand(operand.dropFirst(name.count + 1), variables)
                variables[name] = arguments[name] ?? variables[name] ?? value
            }
        case "FROM":
            stages.append(operands.prefix(1).compactMap(source))
            if let name = operands.dropFirst(2).first { stageNames[name.lowercased()] = stages.count - 1 }
        case "COPY", "RUN":
            for flag in flags {
                let options = flag.trimmingPrefix("--").trimmingPrefix("mount=").split(separator: ",")
                let kind = options.first { $0.hasPrefix("type=") }?.lowercased() ?? "type=bind"
                if flag.hasPrefix("--mount"), kind == "type=bind" { mountsFiles = true }
                let found = options.filter { $0.hasPrefix("from=") }.compactMap { source($0.dropFirst("from=".count)) }
                if let last = stages.indices.last { stages[last] += found }
            }
        default: break
        }
    }

    private func source(_ word: Substring) -> Source? {
        let name = Self.expand(word, variables)
        if let index = stageNames[name.lowercased()] ?? Int(name) {
            return stages.indices.contains(index) ? .stage(index) : nil
        }
        return name != "scratch" && ImageBuild.isImageName(name) ? .image(name) : nil
    }

    /// Returns the words that end an instruction's heredocs.
    private static func heredocs(in instruction: String) -> [Substring] {
        var quote: Character?
        let words = instruction.split { sign in
            if sign == quote { quote = nil } else if quote == nil, "\"'".contains(sign) { quote = sign }
            return quote == nil && sign.isWhitespace
        }
        return words.compactMap { word in
            let rest = word.drop(while: \.isNumber)
            guard rest.hasPrefix("<<"), !rest.dropFirst(2).contains("<") else { return nil }
            let name = rest.dropFirst(2).trimmingPrefix("-").filter { !"\"'".contains($0) }
            return name.isEmpty ? nil : Substring(name)
        }
    }

    /// Replaces `$NAME`, `${NAME}` and `${NAME:-DEFAULT}`.
    private static func expand(_ word: Substring, _ variables: [String: String]) -> String {
        let pieces = word.split(separator: "$", omittingEmptySubsequences: false)
        var text = String(pieces.first ?? "")
        for piece in pieces.dropFirst() where text.utf8.count <= longestName {
            let isBraced = piece.first == "{"
            let inner =
                isBraced
                ? piece.dropFirst().prefix { $0 != "}" } : piece.prefix { $0.isLetter || $0.isNumber || $0 == "_" }
            let parts = inner.components(separatedBy: ":-")
            let value = variables[parts.first ?? ""] ?? ""
            text += value.isEmpty ? parts.dropFirst().joined() : value
            text += piece.dropFirst(inner.count + (isBraced ? 2 : 0))
        }
        return String(text.prefix(longestName + 1))
    }
}

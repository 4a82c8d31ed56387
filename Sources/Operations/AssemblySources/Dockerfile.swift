import LaunchModel
import TextParsing

/// Splits a Dockerfile into its instructions.
enum Dockerfile {
    /// A comment in another encoding does not stop a build.
    static func text(of bytes: [UInt8]) -> String {
        (try? TextFile.decode(bytes)) ?? String(decoding: bytes, as: UTF8.self)
    }

    /// Passes the words of each instruction, without their quotes. It skips comments and here-documents.
    static func forEachInstruction(in text: String, _ body: ([String]) -> Void) {
        var instruction = ""
        var heredocEnds: ArraySlice<String> = []
        for line in text.split(whereSeparator: \.isNewline) {
            if let end = heredocEnds.first {
                if String(line.drop(while: { $0 == "\t" })) == end { heredocEnds.removeFirst() }
                continue
            }
            guard let last = line.lastIndex(where: { !$0.isWhitespace }), line.first(where: { !$0.isWhitespace }) != "#"
            else { continue }
            let continues = line[last] == "\\"
            instruction.append(contentsOf: continues ? line[..<last] : line)
            if continues { continue }
            let words: [String] = instruction.split(whereSeparator: \.isWhitespace).map { String($0) }
            body(words.map(unquoted))
            heredocEnds = ArraySlice(words.compactMap(heredocEnd))
            instruction = ""
        }
    }

    private static func unquoted(_ word: String) -> String { word.filter { $0 != "\"" && $0 != "'" } }

    /// Returns `EOF` for the word `<<-"EOF"`.
    private static func heredocEnd(_ word: String) -> String? {
        guard word.hasPrefix("<<") else { return nil }
        let name = unquoted(String(word.dropFirst(word.hasPrefix("<<-") ? 3 : 2)))
        return name.first?.isLetter == true ? name : nil
    }
}

/// The values that a Dockerfile asks for. The cluster reads a project without its Dockerfiles, so these travel instead.
struct DockerfileValues: Record {
    private static let mostNames = 500

    /// The names of its `ARG`, sorted.
    var arguments: [String] = []
    /// The id of each secret mount, with the variable that the mount sets; or else with its id in capitals.
    var secrets: [String: String] = [:]

    /// Returns nil if it asks for none.
    init?(_ text: String) {
        var names: Set<String> = []
        var mounts: [String: String] = [:]
        Dockerfile.forEachInstruction(in: text) { words in
            guard names.count + mounts.count < Self.mostNames else { return }
            switch words.first?.uppercased() {
            case "ARG":
                for word in words.dropFirst().prefix(Self.mostNames) {
                    let name = String(word.prefix { $0 != "=" })
                    if (1...128).contains(name.utf8.count) { names.insert(name) }
                }
            case "RUN":
                for flag in words.dropFirst().prefix(Self.mostNames).prefix(while: { $0.hasPrefix("--") }) {
                    if let mount = Self.secretMount(flag) { mounts[mount.id] = mount.variable }
                }
            default: break
            }
        }
        if names.isEmpty, mounts.isEmpty { return nil }
        (arguments, secrets) = (names.sorted(), mounts)
    }

    /// Names the Dockerfile of a build among those of a project.
    static func key(context: FileBundle, dockerfile: String) -> String { "\(context.digest)/\(dockerfile)" }

    private static func secretMount(_ flag: String) -> (id: String, variable: String)? {
        guard flag.hasPrefix("--mount="), flag.utf8.count <= 1_024 else { return nil }
        var options: [Substring: Substring] = [:]
        for option in flag.dropFirst("--mount=".count).split(separator: ",") {
            let name = option.prefix { $0 != "=" }
            options[name] = option.dropFirst(name.count + 1)
        }
        let target: Substring? = options["target"] ?? options["dst"] ?? options["destination"]
        guard options["type"] == "secret",
            let id = options["id"] ?? options["source"] ?? target?.split(separator: "/").last
        else { return nil }
        return (String(id), options["env"].map(String.init) ?? id.uppercased().replacing("-", with: "_"))
    }
}

/// How grave a line says it is.
public enum Level: String, Codable, Sendable, CaseIterable {
    case debug, info, warn, error, fatal

    /// From 1 for `debug` to 5 for `fatal`. The archive stores this number.
    public var rank: Int {
        switch self {
        case .debug: 1
        case .info: 2
        case .warn: 3
        case .error: 4
        case .fatal: 5
        }
    }

    /// Recognises the level in the first 512 bytes of a line; nil if it has none.
    ///
    /// A field such as `level=warn` decides. Otherwise the first name of a level counts that stands out from prose:
    /// `ERROR`, `[error]`, or `error:` at the start. So "no error found" has no level.
    public init?(line: String) {
        var line = line
        guard let level = line.withUTF8({ Self.find(in: Bytes(rebasing: $0.prefix(512))) }) else { return nil }
        self = level
    }

    private typealias Bytes = UnsafeBufferPointer<UInt8>

    /// Packs a word of up to twelve letters into a number, whatever its case.
    private static func code(_ word: some Sequence<UInt8>) -> UInt64 { word.reduce(0) { $0 << 5 | UInt64($1 & 31) } }

    private static let fields = ["level", "lvl", "severity", "levelname", "loglevel"].map { code($0.utf8) }
    private static let names = Dictionary(
        uniqueKeysWithValues: [
            (Level.debug, "trace debug dbg fine"), (.info, "info inf information notice note"),
            (.warn, "warn warning wrn"), (.error, "error err severe"),
            (.fatal, "fatal ftl panic crit critical alert emerg"),
        ].flatMap { level, names in names.split(separator: " ").map { (code($0.utf8), level) } })

    private static func find(in line: Bytes) -> Level? {
        func character(_ index: Int) -> Unicode.Scalar { index >= 0 && index < line.count ? .init(line[index]) : " " }
        if let level = prefix(of: line) { return level }
        var found: Level?
        var fieldValue = -1
        var end = 0
        while end < line.count {
            let start = end
            while end < line.count, (line[end] | 32) &- 97 < 26 { end += 1 }
            defer { end += 1 }
            guard end - start >= 3 else { continue }
            let (word, before, after) = (line[start..<end], character(start - 1), character(end))
            let code = word.count <= 12 ? code(word) : 0
            if fields.contains(code) {
                var index = after == "\"" ? end + 1 : end
                guard character(index) == "=" || character(index) == ":" else { continue }
                repeat { index += 1 } while index < line.count && " \"".utf8.contains(line[index])
                fieldValue = index
                // The JSON of pino and bunyan has the numbers 10 to 60.
                if after == "\"", ("1"..."6").contains(character(index)), character(index + 1) == "0" {
                    return allCases[max(0, Int(line[index]) - 50)]
                }
            } else if start == fieldValue, let level = names[code] {
                return level
            } else if found == nil, start < 120 {
                let isCapitals = word.allSatisfy { $0 < 97 } && before != "_" && before != "/" && after != "_"
                let isEnclosed = after == "]" || (before == "<" && after == ">") || (before == "\t" && after == "\t")
                let isLabel = after == ":" && (!line[..<start].contains(32) || character(start - 2) == ":")
                if isCapitals || isEnclosed || isLabel { found = names[code] }
                if found == nil, isLabel, namesException(word) { found = .error }
            }
        }
        return found
    }

    private static func namesException(_ word: Slice<Bytes>) -> Bool {
        word.suffix(5).elementsEqual("Error".utf8) || word.suffix(9).elementsEqual("Exception".utf8)
    }

    /// Recognises syslog's `<3>`, glog's `E1125 ` and the first line of a stack trace.
    private static func prefix(of line: Bytes) -> Level? {
        let digits = line.dropFirst().prefix { $0 &- 48 < 10 }
        guard digits.endIndex < line.count else { return nil }
        if line[0] == UInt8(ascii: "<"), (1...3).contains(digits.count), line[digits.endIndex] == UInt8(ascii: ">") {
            let priority = digits.reduce(0) { $0 * 10 + Int($1 - 48) }
            return [.fatal, .fatal, .fatal, .error, .warn, .info, .info, .debug][priority % 8]
        }
        if digits.count == 4, line[digits.endIndex] == 32 {
            return zip("DIWEF".utf8, allCases).first { $0.0 == line[0] }?.1
        }
        return line.starts(with: "Traceback (".utf8) || line.starts(with: "Exception in ".utf8) ? .error : nil
    }
}

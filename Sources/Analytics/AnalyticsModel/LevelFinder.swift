/// Finds a line's level where loggers put it: in a field, in a prefix, or in the header before the message.
///
/// The header is the run of words at the start that are no prose: times, numbers, anything in brackets, and the names of
/// loggers. The message is never looked at, so `retrying after ERROR` has no level.
struct LevelFinder {
    private typealias Bytes = LineFields.Bytes

    private static let mostHeaderWords = 16

    private var rest: Bytes
    private var hasTime = false
    /// How many more plain words may be the name of a host or a logger.
    private var namesLeft = 1

    static func level(of line: String) -> Level? {
        var finder = LevelFinder(rest: Array(line.utf8)[...])
        return prefixLevel(finder.rest) ?? finder.headerLevel()
    }

    // MARK: Names

    /// Packs a word of up to twelve letters into a number, whatever its case; 0 for any other text.
    private static func code(_ word: some Collection<UInt8>) -> UInt64 {
        word.count <= 12 && word.allSatisfy(isLetter) ? word.reduce(0) { $0 << 5 | UInt64($1 & 31) } : 0
    }

    private static func codes(_ words: String) -> Set<UInt64> { Set(words.split(separator: " ").map { code($0.utf8) }) }

    private static let names: [UInt64: Level] = Dictionary(
        uniqueKeysWithValues: [
            (Level.debug, "trace trac trce trc debug debu dbug dbg verbose vrb fine finer finest"),
            (.info, "info inf information notice note"), (.warn, "warn warning wrn"),
            (.error, "error erro eror err severe"),
            (.fatal, "fatal fata ftl panic crit critical alert emerg emergency"),
        ].flatMap { level, names in codes(names).map { ($0, level) } })

    private static let fieldNames = Set(
        """
        level lvl severity levelname level_name loglevel log_level log.level @level @l severity_text severitytext \
        error_severity level.name record.level.name
        """.split(separator: " ").map { Array($0.utf8) })

    private static let calendarWords = codes(
        "jan feb mar apr may jun jul aug sep oct nov dec mon tue wed thu fri sat sun am pm")
    private static let tools = codes("npm php")
    private static let syslogLevels: [Level] = [.fatal, .fatal, .fatal, .error, .warn, .info, .info, .debug]

    private static func isLetter(_ byte: UInt8) -> Bool { (byte | 32) &- 97 < 26 }
    private static func isDigit(_ byte: UInt8) -> Bool { byte &- 48 < 10 }
    private static func isCapitals(_ word: Bytes) -> Bool { word.allSatisfy { $0 &- 65 < 26 } }

    // MARK: Prefixes

    /// The first words with which runtimes report a stack trace or a crash.
    private static let reportOpenings: [(opening: [UInt8], level: Level)] = [
        ("Traceback (", Level.error), ("Exception in ", .error), ("** (", .error),
        ("Unhandled exception.", .fatal), ("Fatal Python error:", .fatal), ("terminate called ", .fatal),
        ("fatal runtime error:", .fatal), ("Segmentation fault", .fatal),
    ].map { (Array($0.0.utf8), $0.1) }

    /// Recognises syslog's `<3>`, klog's `E1125 ` and the first line of a stack trace or a crash.
    private static func prefixLevel(_ line: Bytes) -> Level? {
        let digits = line.dropFirst().prefix(5).prefix(while: isDigit)
        let after = line[digits.endIndex...]
        if line.first == UInt8(ascii: "<"), (1...3).contains(digits.count), after.first == UInt8(ascii: ">") {
            return syslogLevels[digits.reduce(0) { $0 * 10 + Int($1 - 48) } % 8]
        }
        if digits.count == 4, after.first == 32, after.dropFirst(3).first == UInt8(ascii: ":") {
            return zip("DIWEF".utf8, Level.allCases).first { $0.0 == line.first }?.1
        }
        if isRustPanic(line) { return .fatal }
        return reportOpenings.first { line.starts(with: $0.opening) }?.level
    }

    /// Recognises `thread 'main' panicked at`, also with the thread's number after its name.
    private static func isRustPanic(_ line: Bytes) -> Bool {
        let opening = "thread '".utf8
        guard line.starts(with: opening) else { return false }
        let afterName = line.dropFirst(opening.count).drop { $0 != UInt8(ascii: "'") }.dropFirst()
        let verb = afterName.drop { isDigit($0) || " ()".utf8.contains($0) }
        return verb.starts(with: "panicked at".utf8) || verb.starts(with: "has overflowed its stack".utf8)
    }

    // MARK: Fields

    private static func isLevelField(_ keys: [Bytes]) -> Bool {
        guard keys.count <= 3, keys.allSatisfy({ $0.count <= 17 }) else { return false }
        return fieldNames.contains(keys.joined(separator: [UInt8(ascii: ".")]).map { $0 &- 65 < 26 ? $0 | 32 : $0 })
    }

    private static func level(ofValue value: Bytes) -> Level? {
        // PostgreSQL's ordinary level.
        value.elementsEqual("LOG".utf8) ? .info : names[code(value)]
    }

    /// GELF has syslog's numbers, pino and bunyan have 10 to 60, and Monolog has 100 to 600.
    private static func level(ofNumber value: Bytes) -> Level? {
        guard value.count <= 3, let number = Int(String(decoding: value, as: UTF8.self)) else { return nil }
        switch number {
        case 0...7: return syslogLevels[number]
        case 10...60: return Level.allCases[max(0, number / 10 - 2)]
        case 100...600: return Level.allCases[min(4, number / 100 - 1)]
        default: return nil
        }
    }

    private mutating func objectLevel() -> Level? {
        var level: Level?
        _ = LineFields.visitObject(&rest) { keys, value in
            guard Self.isLevelField(keys) else { return true }
            // Prefer a level's name to a number, because loggers use different scales and the scale must be guessed.
            let named = Self.level(ofValue: value)
            level = named ?? level ?? Self.level(ofNumber: value)
            return named == nil
        }
        return level
    }

    /// Reads logfmt for as long as the line has pairs.
    private mutating func pairLevel() -> Level? {
        while let (key, value) = LineFields.popPair(&rest) {
            if Self.isLevelField([key]), let level = Self.level(ofValue: value) { return level }
            rest = rest.drop { $0 <= 32 }
        }
        return nil
    }

    // MARK: The header

    private mutating func headerLevel() -> Level? {
        for index in 0..<Self.mostHeaderWords {
            let gap = rest.prefix { $0 <= 32 || $0 == UInt8(ascii: "|") }
            rest = rest[gap.endIndex...]
            guard let first = rest.first else { return nil }
            if LineFields.startsObject(rest) { return objectLevel() }
            if let level = pairLevel() { return level }
            if rest.startIndex > gap.endIndex { continue }
            if let group = popGroup() {
                if let level = Self.level(inGroup: group) { return level }
                hasTime = hasTime || Self.isTime(group)
                continue
            }
            // A quote begins the request in an access log.
            guard first != UInt8(ascii: "\"") else { return nil }
            let word = Bytes(rest.prefix(1) + rest.dropFirst().prefix(256).prefix { $0 > 32 && $0 != 124 && $0 != 91 })
            // No header has such a long word.
            guard word.count <= 256 else { return nil }
            rest = rest.dropFirst(word.count)
            let isColumn =
                gap.contains { $0 != 32 } && rest.first(where: { $0 != 32 }).map { $0 == 9 || $0 == 124 } == true
            if let level = level(inWord: word, isColumn: isColumn) { return level }
            guard staysInHeader(after: word, isFirst: index == 0) else { return nil }
        }
        return nil
    }

    /// Removes `[…]`, `(…)` or `<…>`, and returns what is inside.
    private mutating func popGroup() -> Bytes? {
        guard let closing = zip("[(<".utf8, "])>".utf8).first(where: { $0.0 == rest.first })?.1,
            let end = rest.prefix(160).firstIndex(of: closing)
        else { return nil }
        defer { rest = rest[end...].dropFirst() }
        return rest[..<end].dropFirst()
    }

    /// Recognises `[error]`, `[info    ]`, Apache's `[ssl:warn]`, Celery's `[TIME: ERROR/Worker-1]` and `[TIME INF]`.
    private static func level(inGroup group: Bytes) -> Level? {
        let words = group.split { $0 == 32 || $0 == UInt8(ascii: ":") || $0 == UInt8(ascii: "/") }
        if !group.contains(UInt8(ascii: "/")), words.count == 1 || (words.count == 2 && !group.contains(32)) {
            return words.last.flatMap { names[code($0)] }
        }
        return words.first { isCapitals($0) && names[code($0)] != nil }.flatMap { names[code($0)] }
    }

    /// - Parameter isColumn: whether tabs or bars set the word apart.
    private func level(inWord word: Bytes, isColumn: Bool) -> Level? {
        let name = word.prefix { $0 != UInt8(ascii: ":") && $0 != UInt8(ascii: "!") }
        let isLabel = word[name.endIndex...].first == UInt8(ascii: ":")
        if let level = Self.names[Self.code(name)] {
            let next = rest.dropFirst()
            let isFatalError = level == .fatal && next.starts(with: "error:".utf8)
            return Self.isCapitals(name) || isLabel || isColumn || isFatalError ? level : nil
        }
        // PHP's `Parse error:` ends the script, as its `Fatal error:` does.
        if word.elementsEqual("Parse".utf8), rest.starts(with: " error:  ".utf8) { return .fatal }
        guard isLabel else { return nil }
        // Laravel writes `production.ERROR:`, and Java `java.io.IOException:`.
        let last = name[(name.lastIndex(of: UInt8(ascii: ".")).map { $0 + 1 } ?? name.startIndex)...]
        if Self.isCapitals(last), let level = Self.level(ofValue: last) { return level }
        if last.suffix(5).elementsEqual("Error".utf8) || last.suffix(9).elementsEqual("Exception".utf8) {
            return .error
        }
        if last.suffix(7).elementsEqual("Warning".utf8) { return .warn }
        // .NET's console logger.
        return name.elementsEqual("fail".utf8) ? .error : nil
    }

    private mutating func staysInHeader(after word: Bytes, isFirst: Bool) -> Bool {
        if Self.isTime(word) { hasTime = true }
        // A small number at the start begins a sentence, as in `3 ERROR lines were found`, so the line has no header. The
        // day of a date is the exception.
        if isFirst, word.count < 10, word.allSatisfy(Self.isDigit), !Self.calendarWords.contains(Self.code(nextWord)) {
            return false
        }
        let code = Self.code(word)
        let isZone = hasTime && word.count <= 5 && Self.isCapitals(word)
        let isPlain = word.allSatisfy { Self.isLetter($0) || $0 > 127 }
        if !isPlain || isZone || Self.calendarWords.contains(code) || (isFirst && Self.tools.contains(code)) {
            return true
        }
        // Syslog's `app[7]:`, and Python's `app - ERROR - …`.
        let next = rest.first == 32 ? nextWord : rest.prefix(1)
        if next.count == 1, next.allSatisfy("[-|\t".utf8.contains) { return true }
        namesLeft -= 1
        return hasTime && namesLeft >= 0
    }

    private var nextWord: Bytes { rest.drop { $0 == 32 }.prefix(16).prefix { $0 != 32 } }

    private static func isTime(_ word: Bytes) -> Bool {
        word.indices.dropFirst().dropLast().contains {
            word[$0] == UInt8(ascii: ":") && isDigit(word[$0 - 1]) && isDigit(word[$0 + 1])
        }
    }
}

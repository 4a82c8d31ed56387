import AssemblyFile
import TextParsing

/// Reads single values, with their variables put in.
extension Translator {
    func text(_ element: Element) throws -> Text {
        let written = try element.written()
        try variables.spend(written.utf8.count, at: element.place)
        return try variables.expand(Template(written, at: element.place), at: element.place)
    }

    /// Returns a value that the translation depends on. A converted file has it as plain text.
    func string(_ element: Element) throws -> String {
        let text = try text(element)
        guard text.isKnown else { throw UnknownValue() }
        return text.string
    }

    /// Returns nil for a key that is missing.
    func truth(_ element: Element?) throws -> Bool? {
        guard let element else { return nil }
        let word = try string(element).lowercased()
        if ["true", "yes", "y", "on"].contains(word) { return true }
        if ["false", "no", "n", "off"].contains(word) { return false }
        throw element.error("must be true or false")
    }

    func number(_ element: Element) throws -> Int {
        let text = try string(element)
        guard let number = try? Quantity.wholeNumber(text), (0...1_000_000).contains(number) else {
            throw element.error("must be a whole number up to a million, such as 2")
        }
        return number
    }

    func milliseconds(_ element: Element) throws -> Int {
        let text = try string(element)
        guard let nanoseconds = try? GoDuration.nanoseconds(text), (0...86_400_000_000_000).contains(nanoseconds) else {
            throw element.error("must be a duration of at most a day, such as 500ms, 10s or 1m30s")
        }
        return Int((nanoseconds + 999_999) / 1_000_000)
    }

    func duration(milliseconds: Int) -> OwnForm.Value {
        .text(milliseconds % 1_000 == 0 ? "\(milliseconds / 1_000)s" : "\(milliseconds)ms")
    }

    /// Docker reads every unit as a power of 1,024. Our own form does so for units in lower case.
    func size(_ element: Element) throws -> OwnForm.Value { .init(try string(element).lowercased()) }

    /// Reads a mapping, or a list of `NAME=VALUE`. A name without a value takes that of the variable, if it is set.
    func assignments(_ element: Element) throws -> [(name: String, value: Text?, origin: Element)] {
        guard element.isList else {
            return try element.entries().map {
                ($0.key, $0.value.isNull ? variables.passing($0.key) : try text($0.value), $0.value)
            }
        }
        return try element.items().map { item in
            guard !item.isMap else { throw item.error("write `- NAME=VALUE`, or `NAME: VALUE` without the dash") }
            let (name, value) = try text(item).assignment
            return (name, value ?? variables.passing(name), item)
        }
    }

    /// Reads a list of words, or one text that is split into words.
    func words(_ element: Element) throws -> [Text] {
        element.isList ? try element.items().map(text) : try CommandWords.split(text(element), at: element.place)
    }
}

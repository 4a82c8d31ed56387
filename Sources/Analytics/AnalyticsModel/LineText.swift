/// The forms of a log line in which a search looks.
struct LineText {
    /// The line without a terminal's colours.
    let plain: String
    /// The line with the escapes of JSON and logfmt decoded; nil if it has none.
    ///
    /// The plain form is searched too, because the backslash of `"C:\temp"` need not be an escape.
    let decoded: String?

    init(_ line: String) {
        var plain = SearchText.removingColours(line)
        let mayHaveEscapes = plain.withUTF8 { $0.contains(UInt8(ascii: "\\")) && $0.contains(UInt8(ascii: "\"")) }
        let decoded = mayHaveEscapes ? SearchText.removingColours(LineFields.unescaped(plain.utf8)) : nil
        self.plain = plain
        self.decoded = decoded?.utf8.count == plain.utf8.count ? nil : decoded
    }

    /// The words of both forms, for the index.
    var folded: String { SearchText.fold(decoded.map { "\(plain) \($0)" } ?? plain) }
}

/// The path and the query of a request.
struct Target {
    /// The decoded parts of the path, without `/v2`.
    let names: [[UInt8]]
    let query: [UInt8]

    /// - Throws: a redirection if the path has `//`, `.` or `..`, as in etcd; a refusal if it cannot be decoded.
    init(_ uri: String) throws(Reply) {
        let bytes = Array(uri.utf8)
        let encoded = bytes.prefix { $0 != UInt8(ascii: "?") }
        query = Array(bytes[encoded.endIndex...].dropFirst())
        guard let path = Form.unescape(encoded, plusIsSpace: false) else {
            throw Reply(status: 400, text: "invalid URL escape in the path; write a percent sign as %25\n")
        }
        var names: [[UInt8]] = []
        for name in path.split(separator: .slash) where !name.elementsEqual(".".utf8) {
            if name.elementsEqual("..".utf8) { _ = names.popLast() } else { names.append(Array(name)) }
        }
        let clean = names.flatMap { [.slash] + $0 } + (path.last == .slash || names.isEmpty ? [.slash] : [])
        guard clean == path else {
            let location = clean.map(Self.escape).joined() + (query.isEmpty ? "" : "?" + query.text)
            throw Reply(status: 301, headers: [("Location", location)])
        }
        self.names = Array(names.dropFirst())
    }

    private static func escape(_ byte: UInt8) -> String {
        let character = Character(Unicode.Scalar(byte))
        if character.isASCII, character.isLetter || character.isNumber || "/-_.~".contains(character) {
            return String(character)
        }
        return (byte < 0x10 ? "%0" : "%") + String(byte, radix: 16, uppercase: true)
    }
}

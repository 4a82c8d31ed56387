/// The alphabet of RFC 4648, section 6, in which people type secrets. It has no 0, 1 or 8 to mistake for a letter.
package enum Base32 {
    private static let alphabet = Array("ABCDEFGHIJKLMNOPQRSTUVWXYZ234567")

    /// Encodes bytes without padding.
    package static func text(_ bytes: [UInt8]) -> String {
        var text = ""
        var pending = 0
        var bits = 0
        for byte in bytes {
            pending = ((pending & 0xFF) << 8) | Int(byte)
            bits += 8
            while bits >= 5 {
                bits -= 5
                text.append(alphabet[(pending >> bits) & 31])
            }
        }
        if bits > 0 { text.append(alphabet[(pending << (5 - bits)) & 31]) }
        return text
    }

    /// Puts a hyphen after every four characters.
    package static func grouped(_ text: String) -> String {
        var result = ""
        for (index, character) in text.enumerated() {
            if index > 0, index.isMultiple(of: 4) { result.append("-") }
            result.append(character)
        }
        return result
    }

    /// Returns a typed code in upper case, without spaces and hyphens.
    package static func plain(_ typed: String) -> String {
        typed.filter { !$0.isWhitespace && $0 != "-" }.uppercased()
    }
}

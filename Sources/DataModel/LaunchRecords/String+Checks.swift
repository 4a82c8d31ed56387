extension String {
    /// FNV-1a, which gives the same number in every process. Stored containers and other nodes depend on its values.
    package var stableHash: UInt32 { utf8.reduce(0x811C_9DC5) { ($0 ^ UInt32($1)) &* 0x0100_0193 } }

    package var hasNul: Bool { utf8.contains(0) }

    /// Whether the text is not empty, and has only ASCII letters, digits and these signs.
    package func consists(ofLettersDigitsAnd signs: String) -> Bool {
        !isEmpty && allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || signs.contains($0)) }
    }
}

extension StringProtocol {
    /// Cuts a text from outside and blanks its control characters, because it goes to terminals and into the store.
    package func printable(limit: Int) -> String {
        let scalars = unicodeScalars.prefix(limit).map { $0.properties.generalCategory == .control ? " " : $0 }
        return String(String.UnicodeScalarView(scalars))
    }
}

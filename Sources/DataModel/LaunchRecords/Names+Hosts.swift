extension Names {
    /// Whether a text can be a component's name in a hosts file. Resolvers read digits and dots alone as an address.
    public static func isHostName(_ text: String) -> Bool {
        let labels = text.split(separator: ".", omittingEmptySubsequences: false)
        return text.consists(ofLettersDigitsAnd: "-_.") && text.utf8.count <= 253
            && labels.allSatisfy { (1...63).contains($0.count) } && text.contains(where: \.isLetter)
            && text.lowercased() != "localhost"
    }
}

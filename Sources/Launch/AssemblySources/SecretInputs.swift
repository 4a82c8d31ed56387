/// Tells secret inputs by their names, because neither form of file can mark one.
public enum SecretInputs {
    private static let parts = [
        "password", "passwd", "passphrase", "secret", "token", "credential", "apikey", "privatekey",
    ]
    /// These count only as whole words: `keyboard` and `bypass` are harmless.
    private static let words: Set<String> = ["key", "pass", "pwd", "pw"]

    /// Whether the value of an input of this name is to be hidden.
    public static func isSecret(_ name: String) -> Bool {
        let plain = name.lowercased()
        let camelWords = name.map { $0.isUppercase ? " " + $0.lowercased() : String($0) }.joined()
        return parts.contains { plain.contains($0) }
            || "\(plain) \(camelWords)".split { !$0.isLetter }.contains { words.contains(String($0)) }
    }
}

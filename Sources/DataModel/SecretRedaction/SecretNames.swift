/// Guesses from its name whether an input is secret. The guess applies only if the file declares nothing.
enum SecretNames {
    /// These count anywhere in a word, as in `pgpassword`.
    private static let stems = ["password", "passwd", "passphrase", "passcode", "credential", "secret", "token"]
    private static let harmlessStems = ["secretar", "tokeni", "passwordless"]
    /// These count as a word or as the end of one, as in `dbpass` and `rootpw`.
    private static let endings = ["pass", "pwd", "pw", "creds"]
    private static let harmlessWords = words("bypass compass surpass overpass underpass lowpass highpass multipass")
    /// Words that end with `key` count only after one of these: `monkey` and `valkey` are harmless.
    private static let keyKinds = words(
        "access api app auth client crypt encryption gpg jwt licence license master priv private session sign signing ssh ssl tls"
    )
    private static let plainKeyKinds = words(
        "authorized cache foreign group idempotency label object partition primary pub public routing shard sort tag")
    /// These count only as the last word: `redis-auth` is a password, and `auth-server` is not.
    private static let lastWords = words("auth authorization bearer cookie jwt masterauth pat pepper pin psk salt")
    /// These name a number that describes a secret, as in `token-ttl`.
    private static let measures = words(
        """
        age attempts bits budget bytes cost count days duration expiration expires expiry hours interval len length \
        lifetime limit max min minutes ms per port rate retries rotation rounds seconds size timeout ttl validity version
        """)
    /// These name a text that describes a secret, as in `password-file`.
    private static let descriptions = words(
        """
        algorithm audience backend dir directory enabled endpoint field file folder format header id issuer method mode \
        name path policy prefix provider required scope type uri url user username
        """)
    private static let switches = words("true false yes no on off none")

    /// - Parameter value: nil if the input has none yet.
    static func isSecret(_ name: String, value: String?) -> Bool {
        let words = split(name)
        if let value, value.utf8.count <= 5, switches.contains(value.lowercased()) { return false }
        guard let last = words.last else { return false }
        if lastWords.contains(last) { return value.map { $0.utf8.count >= SecretFilter.shortestEmbedded } ?? true }
        guard let index = words.indices.last(where: { isSecretWord(at: $0, in: words) }) else { return false }

        // A description must also have a fitting value: `key-file` may hold the key itself.
        let isCounted =
            ["tokens", "keys"].contains(words[index]) && (value != nil || words.contains(where: measures.contains))
        if isCounted || words[(index + 1)...].contains(where: measures.contains), value.map(isQuantity) ?? true {
            return false
        }
        // Vault's `secret-id` is a password.
        guard descriptions.contains(last), words.suffix(2) != ["secret", "id"] else { return true }
        return !(value.map(isShortLine) ?? true)
    }

    private static func isSecretWord(at index: Int, in words: [String]) -> Bool {
        let word = words[index]
        if stems.contains(where: word.includes) { return !harmlessStems.contains(where: word.includes) }
        if endings.contains(where: word.hasSuffix) { return !harmlessWords.contains(word) }
        if word == "key" || word == "keys" { return index == 0 || !plainKeyKinds.contains(words[index - 1]) }
        return word.includes("key") && keyKinds.contains { word.includes($0 + "key") }
    }

    private static func isQuantity(_ value: String) -> Bool { value.first?.isNumber == true && value.utf8.count <= 12 }

    private static func isShortLine(_ value: String) -> Bool {
        value.utf8.count <= 200 && !value.contains(where: \.isNewline) && !value.hasPrefix("{")
    }

    /// Splits `DB_PASSWORD`, `db-password2` and `DBPassword` into `db` and `password`.
    private static func split(_ name: String) -> [String] {
        let (upper, lower) = (UInt8(ascii: "A")...UInt8(ascii: "Z"), UInt8(ascii: "a")...UInt8(ascii: "z"))
        let bytes = Array(name.utf8)
        var spaced: [UInt8] = []
        for (index, byte) in bytes.enumerated() {
            guard upper.contains(byte) else {
                spaced.append(lower.contains(byte) ? byte : 0)
                continue
            }
            let followsLowercase = index > 0 && lower.contains(bytes[index - 1])
            let precedesLowercase = index + 1 < bytes.count && lower.contains(bytes[index + 1])
            if followsLowercase || precedesLowercase { spaced.append(0) }
            spaced.append(byte | 0x20)
        }
        return spaced.split(separator: 0).map { String(decoding: $0, as: UTF8.self) }
    }

    private static func words(_ text: String) -> Set<String> { Set(text.split(separator: " ").map(String.init)) }
}

extension String {
    /// Compares bytes. `contains` compares characters, which is too slow for the thousands of names that an upload may have.
    fileprivate func includes(_ part: String) -> Bool {
        utf8.count >= part.utf8.count && utf8.indices.contains { utf8[$0...].starts(with: part.utf8) }
    }
}

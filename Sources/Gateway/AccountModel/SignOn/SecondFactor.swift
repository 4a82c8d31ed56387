import REST

/// The secret of a second factor that waits for its first code. It is shown once.
public struct NewSecondFactor: Codable, Sendable {
    /// In base32, for a person who types it.
    public var secret: String
    /// The `otpauth:` link.
    public var link: String
    /// The link as a QR code without its margin: a text for each row, with 1 for a dark module and 0 for a light one.
    public var qrCode: [String]

    public init(secret: String, link: String, qrCode: [String]) {
        self.secret = secret
        self.link = link
        self.qrCode = qrCode
    }
}

/// A request with a code that a person has typed.
public struct CodeEntry: Codable, Sendable, Exemplified {
    public static let examples = [#"{"code": "123456"}"#]

    public var code: String

    public init(code: String) { self.code = code }
}

/// The codes that stand in for a lost app. Each works once, and they are shown once.
public struct RecoveryCodes: Codable, Sendable {
    public var codes: [String]

    /// Draws ten codes of 80 bits, which is enough to store them by a fast hash and to let anybody guess.
    package static func draw() -> RecoveryCodes {
        var codes: [String] = []
        for _ in 0..<10 { codes.append(Base32.grouped(Base32.text(Cryptography.randomBytes(10)))) }
        return RecoveryCodes(codes: codes)
    }

    /// Returns the form in which a code is stored.
    package static func digest(of code: String) -> String { Cryptography.digest(of: Base32.plain(code)) }
}

import Digests
import Foundation
import REST
import TextParsing

/// A public key that sshd accepts, read from what a person has pasted.
public struct SSHPublicKey: Sendable {
    private static let curveBits = [
        "ecdsa-sha2-nistp256": 256, "ecdsa-sha2-nistp384": 384, "ecdsa-sha2-nistp521": 521,
        "sk-ecdsa-sha2-nistp256@openssh.com": 256,
    ]
    private static let types = Set(curveBits.keys).union(["ssh-rsa", "ssh-ed25519", "sk-ssh-ed25519@openssh.com"])

    public let type: String
    public let bits: Int
    public private(set) var comment = ""
    private let blob: [UInt8]

    /// The key as `authorized_keys` has it, without a comment.
    public var line: String { "\(type) \(Data(blob).base64EncodedString())" }

    /// The fingerprint as `ssh-keygen -l` prints it.
    public var fingerprint: String {
        "SHA256:" + Data(Digest.sha256(blob)).base64EncodedString().filter { $0 != "=" }
    }

    /// Decodes a key's file, however it was saved. PowerShell writes UTF-16, and the comment may be in a legacy code page.
    public static func text(ofFile bytes: [UInt8]) -> String {
        // The key itself is ASCII and is checked, so a wrong guess can spoil only the comment.
        if let text = try? TextFile.decode(bytes) { return text }
        let printable = bytes.filter { (0x20..<0x7f).contains($0) || $0 >= 0xa0 || "\t\n\r".utf8.contains($0) }
        let plain = bytes.filter { $0 >= 0x20 || "\t\n\r".utf8.contains($0) }
        return String(validating: plain, as: UTF8.self) ?? String(decoding: printable.map(UInt16.init), as: UTF16.self)
    }

    /// Reads OpenSSH's line, also if a mail program has wrapped it, or the form of RFC 4716 that PuTTY saves.
    public init(pasted text: String) throws {
        func refusal(_ reason: String) -> Problem { .invalid("publicKey", reason) }
        if text.contains("PRIVATE KEY") || text.contains("PuTTY-User-Key-File") {
            throw refusal("this is a private key, and it was not stored; paste the file that ends in .pub")
        }
        let words = text.split { $0.isWhitespace || $0 == "\u{FEFF}" }.map(String.init)
        guard text.utf8.count <= 8192, words.count <= 128,
            words.count(where: { Self.types.contains($0) || $0 == "BEGIN" }) <= 1
        else { throw refusal("paste one key at a time, of at most 8,192 bytes") }
        let isFramed = words.starts(with: ["----", "BEGIN", "SSH2"])
        guard isFramed || Self.types.contains(words.first ?? "") else {
            throw refusal(
                "paste a line that begins with ssh-ed25519, ssh-rsa, ecdsa-sha2- or sk-; "
                    + "options, certificates and DSA keys are not taken")
        }
        guard let key = isFramed ? Self.read(framed: text) : Self.read(words: words) else {
            throw refusal("the key is cut off or damaged; copy the whole .pub file again")
        }
        guard key.type != "ssh-rsa" || (2048...16384).contains(key.bits) else {
            throw refusal("an RSA key needs 2,048 to 16,384 bits, not \(key.bits); make one by ssh-keygen -t ed25519")
        }
        self = key
    }

    /// Joins the words after the type until they make a whole key. The rest is the comment.
    private static func read(words: [String]) -> Self? {
        for last in words.indices.dropFirst() {
            guard var key = Self(base64: words[1...last].joined()), key.type == words[0] else { continue }
            key.comment = words[(last + 1)...].joined(separator: " ")
            return key
        }
        return nil
    }

    private static func read(framed text: String) -> Self? {
        let unfolded = text.split(whereSeparator: \.isNewline).joined(separator: "\n").replacing("\\\n", with: "")
        let lines = unfolded.split(separator: "\n").map { $0.trimmingCharacters(in: .whitespaces) }
        var key = Self(base64: lines.filter { !$0.contains("----") && !$0.contains(":") }.joined())
        if let header = lines.first(where: { $0.hasPrefix("Comment:") }) {
            key?.comment = header.dropFirst("Comment:".count).trimmingCharacters(in: [" ", "\""])
        }
        return key
    }

    /// Reads the fields of RFC 4253 (6.6), RFC 5656 (3.1) and RFC 8709 (4).
    private init?(base64: String) {
        guard let data = Data(base64Encoded: base64), var fields = Self.fields(of: Array(data)), fields.count >= 2
        else { return nil }
        blob = Array(data)
        type = String(decoding: fields.removeFirst(), as: UTF8.self)
        guard Self.types.contains(type) else { return nil }
        // A key on a hardware token ends with the name of its application.
        if type.hasPrefix("sk-"), fields.removeLast().contains(0) { return nil }
        if let size = Self.curveBits[type] {
            guard fields.count == 2, fields[0].elementsEqual("nistp\(size)".utf8), fields[1].first == 4,
                Cryptography.isPoint(fields[1], onCurveOfBits: size)
            else { return nil }
            bits = size
        } else if type == "ssh-rsa" {
            guard fields.count == 2, Self.width(of: fields[0]) ?? 0 > 1, let size = Self.width(of: fields[1]) else {
                return nil
            }
            bits = size
        } else {
            guard fields.map(\.count) == [32] else { return nil }
            bits = 256
        }
    }

    /// Splits a blob into its fields, each of which follows its length in four bytes.
    private static func fields(of blob: [UInt8]) -> [[UInt8]]? {
        var rest = blob[...]
        var fields: [[UInt8]] = []
        while !rest.isEmpty {
            let length = rest.prefix(4).reduce(0) { $0 << 8 | Int($1) }
            guard rest.count >= 4 + length else { return nil }
            fields.append(Array(rest.dropFirst(4).prefix(length)))
            rest = rest.dropFirst(4 + length)
        }
        return fields
    }

    /// Returns the bits of a positive number. Only its shortest form counts, so that a key has a single fingerprint.
    private static func width(of number: [UInt8]) -> Int? {
        let digits = number.drop { $0 == 0 }
        guard let top = digits.first else { return nil }
        let width = digits.count * 8 - top.leadingZeroBitCount
        return number.count == width / 8 + 1 ? width : nil
    }
}

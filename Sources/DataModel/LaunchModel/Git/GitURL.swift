import HostPort

/// The address of a repository: `https://HOST/PATH`, `http://…`, `ssh://USER@HOST/PATH` or `USER@HOST:PATH`.
///
/// It has no password and only plain characters, so neither git nor ssh can take a part of it for an option or a command.
public struct GitURL: Hashable, Sendable, CustomStringConvertible {
    public enum Scheme: String, Sendable { case https, http, ssh }

    /// Completes the refusal of a text that is no such address.
    public static let advice =
        "write one such as https://example.com/acme/shop.git or git@example.com:acme/shop.git, without a password"

    public let scheme: Scheme
    /// Only SSH has one.
    public let user: String?
    /// A name in lower case, or an IPv4 address.
    public let host: String
    /// nil for the usual one of the scheme.
    public let port: Int?
    /// The text after the host's slash or colon, without a slash at its end.
    public let path: String
    /// It is written as `USER@HOST:PATH`, whose path starts at the user's home.
    public let isShort: Bool

    /// Returns nil for any other text.
    public init?(_ text: String) {
        guard text.utf8.count <= 1_000, text.utf8.allSatisfy({ (0x21...0x7E).contains($0) }) else { return nil }
        let named = [Scheme.https, Scheme.http, Scheme.ssh].first { text.hasPrefix($0.rawValue + "://") }
        let rest: Substring = text.dropFirst(named.map { $0.rawValue.count + 3 } ?? 0)
        let separator: Character = named == nil ? ":" : "/"
        guard let cut = rest.firstIndex(of: separator) else { return nil }
        var authority = rest[..<cut]
        var login: String?
        if let at = authority.firstIndex(of: "@") {
            login = String(authority[..<at])
            authority = authority[at...].dropFirst()
        }
        var number: Int?
        if let colon = authority.firstIndex(of: ":") {
            guard let given = Int(authority[colon...].dropFirst()), (1...65_535).contains(given) else { return nil }
            number = given
            authority = authority[..<colon]
        }
        var place = rest[cut...].dropFirst()
        while place.last == "/" { place = place.dropLast() }
        let kind: Scheme = named ?? .ssh
        guard (kind == .ssh) == (login != nil), Self.isPlain(login ?? "git", signs: "-._"),
            Self.isPlain(String(authority), signs: "-._"), Self.isPlain(String(place), signs: "-._~/%+"),
            !place.split(separator: "/").contains(where: { $0 == ".." })
        else { return nil }
        scheme = kind
        user = login
        host = authority.lowercased()
        port = number
        path = String(place)
        isShort = named == nil
    }

    /// Whether a text is meant as an address and not as a path, although it may be an invalid one.
    public static func isMeant(_ text: String) -> Bool {
        if text.contains("://") { return true }
        let start = text.prefix { $0 != "/" }
        guard let at = start.firstIndex(of: "@") else { return false }
        return start[at...].contains(":")
    }

    /// The form for git and for people.
    public var description: String {
        isShort ? "\(user ?? "git")@\(host):\(path)" : "\(origin)/\(path)"
    }

    /// The address without its path, such as `https://example.com:8443`.
    public var origin: String {
        let login: String = user.map { "\($0)@" } ?? ""
        let ending: String = port.map { ":\($0)" } ?? ""
        return "\(scheme.rawValue)://\(login)\(host)\(ending)"
    }

    /// The path as a forge names the repository, such as `acme/shop`.
    public var repository: String {
        let plain = path.split(separator: "/").joined(separator: "/")
        return plain.hasSuffix(".git") ? String(plain.dropLast(4)) : plain
    }

    /// Whether a token may be sent there. Plain HTTP takes one only to a loopback or private IP address.
    public var mayCarryToken: Bool {
        guard scheme == .http else { return true }
        let ranges: [String] = ["127.0.0.0/8"] + Reach.privateRanges
        return ranges.contains { IPNetwork($0)?.contains(host) == true }
    }

    private static func isPlain(_ text: String, signs: String) -> Bool {
        guard let first = text.first, first != "-" else { return false }
        return text.allSatisfy { $0.isLetter || $0.isNumber || signs.contains($0) }
    }
}

/// The login in front of a route, for HTTP's Basic scheme.
///
/// The ingress nodes check it at every request, so its hash is a quick one: a slow one would let one route stall a whole
/// ingress node. The password's length has to make up for that.
public struct RoutePassword: Record {
    public var user: String
    /// `SALT:DIGEST` in hexadecimal. The digest is the SHA-256 of the password followed by the salt's text.
    public var hash: String

    /// The fewest characters of a password.
    public static let minimumLength = 16
    /// The user of a route that names none.
    public static let standardUser = "admin"

    public init(user: String, hash: String) {
        self.user = user
        self.hash = hash
    }

    /// The parts of ``hash``; nil if it has another form.
    public var parts: (salt: String, digest: String)? {
        let parts = hash.split(separator: ":", omittingEmptySubsequences: false)
        guard parts.count == 2, (16...64).contains(parts[0].utf8.count), parts[1].utf8.count == 64,
            parts.joined().allSatisfy("0123456789abcdef".contains)
        else { return nil }
        return (String(parts[0]), String(parts[1]))
    }

    var complaint: String? {
        let isPlain = user.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || "-._@".contains($0)) }
        guard isPlain, (1...64).contains(user.utf8.count) else {
            return "the `user` of a route has 1 to 64 letters, digits and -._@"
        }
        return parts == nil ? "`password-hash` must be SALT:SHA256 in lower-case hexadecimal; or write `password`" : nil
    }
}

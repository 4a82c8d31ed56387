/// The name of a user or a role.
///
/// Names are compared and sorted by their bytes, as in etcd. `String` would take two spellings of one accented letter
/// for the same name, and so one user for another.
public struct AuthName: Hashable, Comparable, Sendable, ExpressibleByStringLiteral, CustomStringConvertible {
    public let text: String

    /// The user that logins need, and the role that passes every check.
    public static let root: AuthName = "root"

    public init(_ text: String) {
        var text = text
        text.makeContiguousUTF8()
        self.text = text
    }
    public init(stringLiteral text: String) { self.init(text) }

    /// Returns nil if the bytes are not UTF-8.
    public init?(validating bytes: some Sequence<UInt8>) {
        guard let text = String(validating: bytes, as: UTF8.self) else { return nil }
        self.init(text)
    }

    public var description: String { text }

    public static func == (a: AuthName, b: AuthName) -> Bool { a.compare(b) == 0 }
    public static func < (a: AuthName, b: AuthName) -> Bool { a.compare(b) < 0 }

    public func hash(into hasher: inout Hasher) {
        var text = text
        text.withUTF8 { bytes in
            hasher.combine(bytes.count)
            hasher.combine(bytes: UnsafeRawBufferPointer(bytes))
        }
    }

    /// Negative, zero or positive, as `memcmp` answers.
    func compare(_ other: AuthName) -> Int {
        var own = text
        var others = other.text
        return own.withUTF8 { own in
            others.withUTF8 { compareBytes(UnsafeRawBufferPointer(own), UnsafeRawBufferPointer($0)) }
        }
    }
}

/// The author of a request, as the member that received it has verified it.
public enum Caller: Hashable, Sendable {
    /// The request came without credentials.
    case anonymous
    /// A member acts for itself: it expires leases, compacts, checks its health or repairs the cluster.
    case member
    /// A JWT, issued at this auth revision. Any later change of users or roles outdates it.
    case signedToken(AuthName, revision: UInt64)
    /// A simple token, issued at this auth revision. A new password, the user's deletion and AuthDisable void it.
    case simpleToken(AuthName, revision: UInt64)
    /// The common name of a verified client certificate.
    case certificate(AuthName)
    /// No user, but somebody who has proved a claim to the keys with this prefix, as the holder of a discovery URL has.
    /// It may read, write and watch these keys and do nothing else. An empty prefix gives no rights.
    case confined(prefix: [UInt8])
    /// A machine, program, component or person of a secure cluster. It is indirect, because every request carries a caller.
    indirect case principal(Principal)

    /// The user whom the caller claims to be.
    public var name: AuthName? {
        switch self {
        case .anonymous, .member, .confined: nil
        case .signedToken(let name, _), .simpleToken(let name, _), .certificate(let name): name
        case .principal(let principal): principal.role == .person ? principal.name : nil
        }
    }

    /// The caller of a stream that has been admitted. Changes to other users must not end it, so a JWT counts as a
    /// simple token from then on.
    package var ofRunningStream: Caller {
        guard case .signedToken(let name, let revision) = self else { return self }
        return .simpleToken(name, revision: revision)
    }
}

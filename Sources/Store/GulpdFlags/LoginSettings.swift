import TextParsing
import WebSignatures

/// How a member hashes passwords and issues tokens. See docs/store/logins.md.
public struct LoginSettings: Hashable, Sendable {
    /// The kind of token that a login gets.
    public enum Tokens: Hashable, Sendable {
        /// Random letters that the members keep in memory.
        case simple
        /// No token is issued, so only certificates log in.
        case none
        /// Signed claims.
        case jwt(JWTSettings)
    }

    /// The value of `--auth-token`.
    public var tokens = Tokens.simple
    /// How long a simple token lasts without use.
    public var tokenLifetime = Duration.seconds(300)
    /// From 4 to 31. Each step doubles the time of a hash.
    public var bcryptCost = 10

    /// The defaults, which are etcd's.
    public init() {}

    static let flags: [Flag] = [
        Flag(
            "auth-token", .path, "simple",
            "The kind of token: 'simple', or 'jwt,sign-method=ES256,priv-key=FILE[,pub-key=FILE][,ttl=5m]'."),
        Flag("auth-token-ttl", .unsigned, "300", "Seconds after which an unused simple token expires."),
        Flag("bcrypt-cost", .unsigned, "10", "The cost of password hashes, from 4 to 31."),
    ]

    /// A longer lifetime would overflow a count of nanoseconds. This one is about a century.
    private static let longestLifetimeSeconds = 3_000_000_000

    init(_ settings: inout Settings) throws(ConfigurationError) {
        let seconds = try settings.integer("auth-token-ttl")
        if seconds > 0 { tokenLifetime = .seconds(min(seconds, Self.longestLifetimeSeconds)) }
        let cost = try settings.integer("bcrypt-cost")
        if (4...31).contains(cost) {
            bcryptCost = cost
        } else {
            settings.ignore("bcrypt-cost", because: "it is not from 4 to 31, so the cost is \(bcryptCost)")
        }
        let parts = (settings["auth-token"]?.text ?? "simple").split(separator: ",", omittingEmptySubsequences: false)
        var options = try Self.options(parts.dropFirst(), settings)
        switch parts.first ?? "" {
        case "simple": tokens = .simple
        case "": tokens = .none
        case "jwt": tokens = .jwt(try JWTSettings(taking: &options, settings))
        default: throw Self.invalid(settings, "the kind of token must be simple or jwt")
        }
        for name in options.keys.sorted() {
            settings.warnings.append("\(settings.spelling("auth-token")): the option \(name) is unknown and ignored")
        }
    }

    private static func options(
        _ parts: ArraySlice<Substring>, _ settings: Settings
    ) throws(ConfigurationError) -> [String: String] {
        var options: [String: String] = [:]
        for part in parts {
            let pair = part.split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false)
            guard pair.count == 2 else { throw invalid(settings, "write each option as NAME=VALUE") }
            guard options.updateValue(String(pair[1]), forKey: String(pair[0])) == nil else {
                throw invalid(settings, "\(pair[0]) is given twice")
            }
        }
        return options
    }

    /// The error does not quote the value, because somebody may have written a key there in place of its path.
    fileprivate static func invalid(_ settings: Settings, _ complaint: String) -> ConfigurationError {
        ConfigurationError("\(settings.spelling("auth-token")): invalid auth options: \(complaint)")
    }
}

/// The options of `--auth-token=jwt,…`. The files have not been read yet.
public struct JWTSettings: Hashable, Sendable {
    /// The only algorithm that is accepted.
    public var signMethod: SigningMethod
    /// The key that signs; nil for a member that only verifies. For HMAC, the file's bytes are the secret.
    public var privateKeyFile: String?
    /// The key that verifies; nil to derive it from the private key.
    public var publicKeyFile: String?
    /// How long a token is valid.
    public var lifetime: Duration

    /// At least one of the keys is needed.
    public init(
        signMethod: SigningMethod, privateKeyFile: String? = nil, publicKeyFile: String? = nil,
        lifetime: Duration = .seconds(300)
    ) {
        self.signMethod = signMethod
        self.privateKeyFile = privateKeyFile
        self.publicKeyFile = publicKeyFile
        self.lifetime = lifetime
    }

    /// Removes the options that it knows from `options`.
    fileprivate init(taking options: inout [String: String], _ settings: Settings) throws(ConfigurationError) {
        func take(_ name: String) -> String? { options.removeValue(forKey: name).flatMap { $0.isEmpty ? nil : $0 } }
        guard let method = take("sign-method").flatMap(SigningMethod.init) else {
            let names = SigningMethod.allCases.map(\.rawValue).joined(separator: ", ")
            throw LoginSettings.invalid(settings, "sign-method must be one of \(names)")
        }
        self.init(signMethod: method, privateKeyFile: take("priv-key"), publicKeyFile: take("pub-key"))
        guard privateKeyFile != nil || (publicKeyFile != nil && !method.hasSharedSecret) else {
            throw LoginSettings.invalid(settings, "missing key data; add priv-key=FILE")
        }
        guard let text = take("ttl") else { return }
        guard let duration = try? GoDuration.parse(text), duration >= .zero else {
            throw LoginSettings.invalid(settings, "ttl must be a duration such as 5m")
        }
        if duration > .zero { lifetime = duration }
    }
}

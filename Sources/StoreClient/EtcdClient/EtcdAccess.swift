/// How a program proves itself to the store and verifies it, as etcdctl's flags and variables say it.
///
/// Every program reads these flags here, so they mean the same everywhere.
package struct EtcdAccess: Sendable, Hashable, CustomStringConvertible {
    /// A connection flag, by its name in etcdctl. `--password-file` is our own.
    package enum Flag: String, Sendable, CaseIterable {
        case cacert, cert, key, user, password
        case passwordFile = "password-file"
        case token = "auth-jwt-token"
        case insecureTransport = "insecure-transport"
        case skipsVerification = "insecure-skip-tls-verify"

        /// The name of the flag's variable, without a prefix.
        package var variable: String { String(rawValue.uppercased().map { $0 == "-" ? "_" : $0 }) }

        package var help: String {
            switch self {
            case .cacert: "the authorities that sign the store's certificates (PEM), if not the system's"
            case .cert: "the certificate to show to the store (PEM)"
            case .key: "the key of that certificate (PEM)"
            case .user: "name[:password] to log in with"
            case .password: "the user's password"
            case .passwordFile: "a file whose first line is the user's password"
            case .token: "a token to send instead of logging in"
            case .insecureTransport: "false: use TLS for endpoints without a scheme, also without --cacert or --cert"
            case .skipsVerification: "accept any certificate of the store"
            }
        }
    }

    /// A flag's text, and the flag or variable that gave it.
    private struct Given {
        var text: String
        var source: String
        /// 0 for a flag; the variables follow in the order of their prefixes.
        var rank: Int
    }

    package var tls: EtcdTLS?
    package var credentials: EtcdCredentials?
    package var token: String?
    /// `--insecure-skip-tls-verify`. It does not switch TLS on, but counts for `https` endpoints without other settings.
    private var skipsVerification = false

    /// Plain connections without a login.
    package init() {}

    /// Reads the flags, and checks that their files can be used. Errors never repeat a password or a token.
    ///
    /// - Parameters:
    ///   - flags: the texts on the command line. They win over variables.
    ///   - spelling: returns a flag's name in this program, for messages.
    ///   - prefixes: the prefixes of the variables, such as `ETCDCTL_`; the first that is set wins.
    ///   - askPassword: asks a person for a missing password. Without it that is an error.
    package init(
        flags: [Flag: String], spelling: (Flag) -> String = { "--\($0.rawValue)" },
        environment: [String: String] = [:], prefixes: [String] = ["ETCDCTL_"], askPassword: (() -> String?)? = nil
    ) throws(EtcdError) {
        var given: [Flag: Given] = [:]
        for flag in Flag.allCases {
            let variables = prefixes.map { $0 + flag.variable }
            let places = [(spelling(flag), flags[flag])] + variables.map { ($0, environment[$0]) }
            for (rank, (source, text)) in places.enumerated() {
                // An empty flag switches its variable off. An empty variable counts as unset.
                guard let text, rank == 0 || !text.isEmpty else { continue }
                if !text.isEmpty { given[flag] = Given(text: text, source: source, rank: rank) }
                break
            }
        }
        skipsVerification = try Self.bool(given[.skipsVerification]) ?? false
        tls = try Self.readTLS(given, spelling)
        if let token = given[.token] {
            guard EtcdClientOptions.isToken(token.text) else {
                throw Self.mistake("\(token.source): a token is one word of ASCII characters; copy it again")
            }
            self.token = token.text
        }
        credentials = try Self.readCredentials(given, spelling, askPassword)
    }

    /// Names the user and hides the secrets.
    package var description: String { credentials?.user ?? (token == nil ? "no user" : "a token") }

    /// Sets the options of a client for these endpoints.
    package func apply(to options: inout EtcdClientOptions, endpoints: [EtcdEndpoint]) {
        options.tls = tls
        if skipsVerification, tls != nil || endpoints.contains(where: \.usesTLS) {
            options.tls = tls ?? EtcdTLS()
            options.tls?.verifiesServer = false
        }
        options.credentials = credentials
        options.authenticationToken = token
    }

    private static func readTLS(_ given: [Flag: Given], _ spelling: (Flag) -> String) throws(EtcdError) -> EtcdTLS? {
        let allowsPlain = try bool(given[.insecureTransport]) ?? true
        switch (given[.cert], given[.key]) {
        case (let certificate?, nil): throw mistake("\(certificate.source) needs \(spelling(.key))")
        case (nil, let key?): throw mistake("\(key.source) needs \(spelling(.cert))")
        case (nil, nil) where given[.cacert] == nil: return allowsPlain ? nil : EtcdTLS()
        default: break
        }
        let tls = EtcdTLS(
            authoritiesFile: given[.cacert]?.text, certificateFile: given[.cert]?.text, keyFile: given[.key]?.text)
        if let authorities = given[.cacert] {
            try check(EtcdTLS(authoritiesFile: authorities.text), source: authorities.source)
        }
        if let certificate = given[.cert], let key = given[.key] {
            try check(tls, source: "\(certificate.source) and \(key.source)")
        }
        return tls
    }

    private static func check(_ tls: EtcdTLS, source: String) throws(EtcdError) {
        do { _ = try Dialler(tls) } catch { throw mistake("\(source): \(error.message)") }
    }

    private static func readCredentials(
        _ given: [Flag: Given], _ spelling: (Flag) -> String, _ askPassword: (() -> String?)?
    ) throws(EtcdError) -> EtcdCredentials? {
        let (password, file) = (given[.password], given[.passwordFile])
        guard let user = given[.user] else {
            // etcdctl ignores a password without a user. The file is our own flag, so it can be strict.
            if let file, file.rank == 0 { throw mistake("\(file.source) needs \(spelling(.user))") }
            return nil
        }
        if let password, let file, password.rank == file.rank {
            throw mistake("\(password.source) and \(file.source) are both set; remove one")
        }
        let parts = user.text.split(separator: ":", maxSplits: 1, omittingEmptySubsequences: false).map(String.init)
        let nearest = min(password?.rank ?? .max, file?.rank ?? .max)
        // With a password of its own, a name may hold a colon, as in etcdctl.
        if parts.count == 2, user.rank < nearest { return EtcdCredentials(user: parts[0], password: parts[1]) }
        // The password in a variable's `name:password` must not become part of the user's name, because logs show the name.
        let name = user.rank > nearest ? parts[0] : user.text
        if let file, file.rank == nearest {
            let credentials = EtcdCredentials(user: name, passwordFile: file.text)
            do { _ = try credentials.password() } catch { throw mistake("\(file.source): \(error.message)") }
            return credentials
        }
        guard let text = password?.text ?? askPassword?() else {
            throw mistake("\(user.source) has no password; give \(spelling(.passwordFile))")
        }
        return EtcdCredentials(user: name, password: text)
    }

    /// Reads a truth value as Go does.
    private static func bool(_ given: Given?) throws(EtcdError) -> Bool? {
        guard let given else { return nil }
        if ["1", "t", "T", "true", "True", "TRUE"].contains(given.text) { return true }
        if ["0", "f", "F", "false", "False", "FALSE"].contains(given.text) { return false }
        throw mistake("\(given.source) \"\(given.text)\": write true or false")
    }

    private static func mistake(_ text: String) -> EtcdError { EtcdError(local: .invalidArgument, text) }
}

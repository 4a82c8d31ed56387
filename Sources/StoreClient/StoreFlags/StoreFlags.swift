import ArgumentParser
import EtcdClient

/// # StoreFlags: etcdctl's flags for TLS and logins, in the programs of the platform
///
/// `megam`, `megamd`, the gateway and the analytics declare them with this group. `EtcdAccess` gives them their meaning.
package struct StoreFlags<Names: StoreFlagNames>: ParsableArguments, Sendable {
    @Option(name: Self.name(.cacert), help: Self.help(.cacert, "file"), completion: .file())
    var cacert: String?

    @Option(name: Self.name(.cert), help: Self.help(.cert, "file"), completion: .file())
    var cert: String?

    @Option(name: Self.name(.key), help: Self.help(.key, "file"), completion: .file())
    var key: String?

    @Option(name: Self.name(.user), help: Self.help(.user, "name"))
    var user: String?

    @Option(name: Self.name(.password), help: Self.help(.password, "text"))
    var password: String?

    @Option(name: Self.name(.passwordFile), help: Self.help(.passwordFile, "file"), completion: .file())
    var passwordFile: String?

    @Option(name: Self.name(.token), help: Self.help(.token, "token"))
    var token: String?

    @Option(name: Self.name(.insecureTransport), help: Self.help(.insecureTransport, "true|false"))
    var insecureTransport: String?

    @Flag(name: Self.name(.skipsVerification), help: Self.help(.skipsVerification, nil))
    var skipsVerification = false

    package init() {}

    /// The flags whose value may be the next argument.
    package static var withValues: [String] {
        EtcdAccess.Flag.allCases.filter { $0 != .skipsVerification }.map(spelling)
    }

    /// The first of these flags that is on the command line.
    package var firstGiven: String? { EtcdAccess.Flag.allCases.first { texts[$0] != nil }.map(Self.spelling) }

    /// Whether the command line has a password, but no user to whom it belongs.
    package var hasPasswordWithoutUser: Bool { (password ?? passwordFile) != nil && user == nil }

    /// Reads the flags. A missing one comes from the program's own variable, or else from etcdctl's.
    ///
    /// - Parameter prefix: begins the program's own variables, such as `MEGAMD_`.
    package func access(
        environment: [String: String], prefix: String, askPassword: (() -> String?)? = nil
    ) throws(ValidationError) -> EtcdAccess {
        do {
            return try EtcdAccess(
                flags: texts, spelling: Self.spelling, environment: environment, prefixes: [prefix, "ETCDCTL_"],
                askPassword: askPassword)
        } catch { throw ValidationError(error.message) }
    }

    private var texts: [EtcdAccess.Flag: String] {
        let all: [EtcdAccess.Flag: String?] = [
            .cacert: cacert, .cert: cert, .key: key, .user: user, .password: password, .passwordFile: passwordFile,
            .token: token, .insecureTransport: insecureTransport, .skipsVerification: skipsVerification ? "true" : nil,
        ]
        return all.compactMapValues { $0 }
    }

    private static func spelling(_ flag: EtcdAccess.Flag) -> String { "--" + Names.name(of: flag) }

    private static func name(_ flag: EtcdAccess.Flag) -> NameSpecification { .customLong(Names.name(of: flag)) }

    private static func help(_ flag: EtcdAccess.Flag, _ value: String?) -> ArgumentHelp {
        ArgumentHelp(
            flag.help.prefix(1).uppercased() + flag.help.dropFirst() + ". (default: $ETCDCTL_\(flag.variable))",
            valueName: value)
    }
}

/// The names that the flags have in a program.
package protocol StoreFlagNames: Sendable {
    static func name(of flag: EtcdAccess.Flag) -> String
}

/// The names that etcdctl has.
package enum EtcdctlNames: StoreFlagNames {
    package static func name(of flag: EtcdAccess.Flag) -> String { flag.rawValue }
}

import EtcdClient
import Foundation
import LocalCredentials
import TextParsing

/// The flags that every command takes, from the command line or from the environment.
///
/// A flag's variable is its name in capitals with `GULPCTL_` or `ETCDCTL_` before it; the first wins, and a flag on the
/// command line wins over both. (etcdctl refuses a flag whose variable is set.)
struct GlobalOptions: Sendable {
    var endpoints: [String] = []
    /// How long one endpoint may take to answer a connection; zero: as long as the command may take.
    var dialTimeout: Duration
    /// How long one request may take.
    var commandTimeout: Duration
    var writeOut: String
    var isHex: Bool
    var isDebug: Bool
    /// The flags of TLS and logins on the command line, and the variables that stand in for them.
    private var accessFlags: [EtcdAccess.Flag: String] = [:]
    private var accessVariables: [String: String]
    /// Stands between `--` and the names of those flags.
    private var accessPrefix = ""
    /// How long a server may be silent, and how long it may then take to say that it lives.
    var keepaliveTime: Duration
    var keepaliveTimeout: Duration
    /// The endpoints that a flag or a variable names.
    private var namedEndpoints: [String]?
    /// This machine's credentials, or the reason why the command cannot use them.
    private(set) var localStore: Result<StoreChoice, CredentialsProblem>?
    /// Flags that were set and ask for what is not served.
    private var refused: [String] = []
    /// The flags' texts as the command line and the environment set them, for `--debug` to show.
    private var texts: [(name: String, text: String)] = []

    static let flags: [CommandFlag] = [
        CommandFlag(name: "endpoints", defaultValue: .list(["127.0.0.1:2379"]), help: "servers to ask, tried in turn"),
        CommandFlag(
            name: "command-timeout", defaultValue: .duration(.seconds(5)),
            help: "how long one request may take; watching and waiting for a lock have no limit"),
        CommandFlag(
            name: "dial-timeout", defaultValue: .duration(.seconds(2)),
            help: "how long connecting to one server may take"),
        .string("write-out", letter: "w", "simple", "output format: simple, json, table, fields or protobuf")
            .oneOf("simple", "json", "table", "fields", "protobuf"),
        .bool("hex", "show keys and values as \\x and two digits a byte"),
        .bool("debug", "say on standard error what the client does"),
        .string("user", "", "name[:password] to log in with; a missing password is asked for"),
        .string("password", "", EtcdAccess.Flag.password.help),
        .string("password-file", "", EtcdAccess.Flag.passwordFile.help).path,
        .string("auth-jwt-token", "", EtcdAccess.Flag.token.help),
        CommandFlag(
            name: "keepalive-time", defaultValue: .duration(.seconds(2)),
            help: "how long a server may be silent before it is pinged; less than 10s counts as 10s"),
        CommandFlag(
            name: "keepalive-timeout", defaultValue: .duration(.seconds(6)),
            help: "how long it may take to answer that before its connection counts as lost"),
        CommandFlag(
            name: "insecure-transport", defaultValue: .bool(true), help: EtcdAccess.Flag.insecureTransport.help),
        .bool("insecure-skip-tls-verify", EtcdAccess.Flag.skipsVerification.help),
        CommandFlag(name: "insecure-discovery", defaultValue: .bool(true), help: "not served yet"),
        .string("cacert", "", EtcdAccess.Flag.cacert.help).path,
        .string("cert", "", EtcdAccess.Flag.cert.help).path,
        .string("key", "", EtcdAccess.Flag.key.help).path,
        .string("discovery-srv", letter: "d", "", "not served yet"),
        .string("discovery-srv-name", "", "not served yet"),
    ]

    /// The flags that need DNS discovery. A value other than the default is refused rather than ignored.
    private static let notServed = ["discovery-srv", "discovery-srv-name"]

    init(_ parsed: ParsedFlags, _ environment: [String: String]) throws(CommandFailure) {
        var values: [String: FlagValue] = [:]
        for flag in Self.flags {
            let value = try Self.value(of: flag, parsed, environment)
            values[flag.name] = value
            texts.append((flag.name, Self.hidingSecret(Self.text(value), of: flag.name)))
        }
        func bool(_ name: String) -> Bool { if case .bool(let value)? = values[name] { value } else { false } }
        func text(_ name: String) -> String { if case .string(let value)? = values[name] { value } else { "" } }
        func duration(_ name: String) -> Duration {
            if case .duration(let value)? = values[name] { value } else { .zero }
        }
        if case .list(let list)? = values["endpoints"] { endpoints = list }
        let variables = ["GULPCTL_ENDPOINTS", "ETCDCTL_ENDPOINTS"].compactMap { environment[$0] }
        if parsed.isGiven("endpoints") || variables.contains(where: { !$0.isEmpty }) { namedEndpoints = endpoints }
        dialTimeout = duration("dial-timeout")
        commandTimeout = duration("command-timeout")
        writeOut = text("write-out")
        isHex = bool("hex")
        isDebug = bool("debug")
        accessFlags = Self.accessFlags(parsed, prefix: "")
        accessVariables = environment
        // Servers treat more than one keepalive ping in 5 seconds as abuse. gRPC's own clients keep a minimum of 10 seconds.
        keepaliveTime = max(duration("keepalive-time"), .seconds(10))
        keepaliveTimeout = duration("keepalive-timeout")
        for name in Self.notServed {
            if let value = values[name], value != Self.flags.first(where: { $0.name == name })?.defaultValue {
                refused.append(name)
            }
        }
    }

    /// Looks for this machine's credentials, as they are now. Mistakes in the flags are reported when a command connects.
    mutating func findLocalStore() async {
        let named = namedEndpoints.map { (try? Endpoint.list($0).map(\.address)) ?? [] }
        guard named != [], let given = try? givenAccess(askPassword: { "" }) else { return }
        let search = StoreSearch(for: .admin, endpoints: named, access: given, environment: accessVariables)
        do {
            let choice = try await search.choose(within: commandTimeout)
            localStore = .success(choice)
            if choice.isLocal { endpoints = choice.endpoints.map(\.url) }
        } catch { localStore = .failure(error) }
    }

    /// Reads the flags of TLS and logins, asks for a missing password, and adds this machine's credentials.
    func access(_ console: any Console) throws(CommandFailure) -> EtcdAccess {
        if case .failure(let problem) = localStore { throw CommandFailure("\(problem)", .badConnection) }
        let prompt = accessPrefix.isEmpty ? "Password: " : "Destination Password: "
        var access = try givenAccess { PasswordPrompt.login(prompt, console) }
        if case .success(let choice) = localStore, choice.isLocal { access.tls = choice.access.tls }
        return access
    }

    private func givenAccess(askPassword: @escaping () -> String?) throws(CommandFailure) -> EtcdAccess {
        do {
            return try EtcdAccess(
                flags: accessFlags, spelling: { "--\(accessPrefix)\($0.rawValue)" }, environment: accessVariables,
                prefixes: ["GULPCTL_", "ETCDCTL_"], askPassword: askPassword)
        } catch { throw CommandFailure(error.message, .badArguments) }
    }

    /// The same options without a user, for pages that need only TLS.
    var withoutUser: GlobalOptions {
        var options = self
        options.accessFlags[.user] = ""
        options.accessFlags[.passwordFile] = ""
        return options
    }

    /// Returns the options for another cluster, which gets none of this one's credentials.
    ///
    /// - Parameter prefix: its flags of TLS and logins begin with this, such as `dest-`.
    func forOtherCluster(at endpoint: String, _ parsed: ParsedFlags, prefix: String) -> GlobalOptions {
        var options = self
        options.endpoints = [endpoint]
        options.accessFlags = Self.accessFlags(parsed, prefix: prefix)
        options.accessVariables = [:]
        options.localStore = nil
        options.accessPrefix = prefix
        return options
    }

    private static func accessFlags(_ parsed: ParsedFlags, prefix: String) -> [EtcdAccess.Flag: String] {
        var texts: [EtcdAccess.Flag: String] = [:]
        for flag in EtcdAccess.Flag.allCases where parsed.isGiven(prefix + flag.rawValue) {
            texts[flag] = parsed[prefix + flag.rawValue].map(text)
        }
        return texts
    }

    private static func hidingSecret(_ text: String, of flag: String) -> String {
        if flag == "user", let colon = text.firstIndex(of: ":") { return "\(text[...colon])(hidden)" }
        return ["password", "auth-jwt-token"].contains(flag) && !text.isEmpty ? "(hidden)" : text
    }

    /// Refuses what was asked for and is not served.
    func checkServed() throws(CommandFailure) {
        if let name = refused.first {
            throw CommandFailure("--\(name) is not served by this version of gulpctl", .badFeature)
        }
    }

    /// How long connecting to one endpoint may take.
    var connectTimeout: Duration { dialTimeout > .zero ? dialTimeout : .seconds(3600) }

    /// Whether the value of this flag is the argument after it. A flag that is not known takes one.
    static func takesNextArgument(_ argument: String, _ flags: [CommandFlag]) -> Bool {
        if argument.hasPrefix("--") {
            let name = argument.dropFirst(2)
            return !name.contains("=") && name != "help"
                && !flags.contains { $0.name == name && $0.defaultValue.isBool }
        }
        let letter = argument.dropFirst().first
        return argument.count == 2 && letter != "h" && !flags.contains { $0.letter == letter && $0.defaultValue.isBool }
    }

    func outputFormat() throws(CommandFailure) -> any OutputFormat {
        switch writeOut {
        case "simple": SimpleFormat(isHex: isHex)
        case "json": JSONFormat(isHex: isHex)
        case "fields": FieldsFormat()
        case "protobuf": ProtobufFormat()
        case "table": TableFormat()
        default: throw CommandFailure("unsupported output format", .badFeature)
        }
    }

    /// Every global flag as a variable assignment, sorted by name, as `--debug` shows them.
    var assignments: String {
        texts.sorted { $0.name < $1.name }.map { "ETCDCTL_\(Self.variable($0.name))=\($0.text)\n" }.joined()
    }

    private static func variable(_ name: String) -> String {
        String(name.uppercased().map { $0 == "-" ? "_" : $0 })
    }

    private static func value(
        of flag: CommandFlag, _ parsed: ParsedFlags, _ environment: [String: String]
    ) throws(CommandFailure) -> FlagValue {
        let own = "GULPCTL_" + variable(flag.name)
        let other = "ETCDCTL_" + variable(flag.name)
        if parsed.isGiven(flag.name) { return parsed[flag.name] ?? flag.defaultValue }
        for name in [own, other] {
            guard let text = environment[name], !text.isEmpty else { continue }
            do {
                return try flag.defaultValue.reading(text)
            } catch {
                throw CommandFailure(
                    "invalid value \(QuotedBytes.quote(text)) for \(name): \(error.text)", .badArguments)
            }
        }
        return flag.defaultValue
    }

    private static func text(_ value: FlagValue) -> String {
        switch value {
        case .bool(let value): "\(value)"
        case .int(let value): "\(value)"
        case .duration(let value): GoDuration.text(of: value)
        case .string(let value): value
        case .list(let values): "[" + values.joined(separator: ",") + "]"
        }
    }
}

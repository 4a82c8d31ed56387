import Digests
import HostPort
import LaunchRecords

/// The rules that an ingress node applies to the requests of a route, apart from passing them on.
///
/// Routes with rules get a backend whose name is a hash of this value. So a process that does not have the rules does not
/// have the backend either, and cannot serve the route without them.
struct RouteRules: Record {
    /// `ASSEMBLY.COMPONENT.PORT`.
    var target: String
    /// A range that cannot be read admits nobody.
    var allowFrom: [String]?
    var password: RoutePassword?
    var redirectTo: String?
    var isGRPC: Bool
    /// The launch whose log gets the requests.
    var log: RequestLog.Query?
    /// The guarded paths of the host's other routes, which must not be reached through this one. nil if it has none.
    var shieldedPaths: [String]?

    /// Returns nil for a route that needs no rules.
    ///
    /// - Parameter guardedPaths: those of all routes of the host; an empty one for the whole host.
    init?(_ route: RouteSpecification, to target: String, of launch: RequestLog.Query, guardedPaths: [String]) {
        let others = guardedPaths.filter { $0 != route.path ?? "" }
        guard route.hasRules || !others.isEmpty else { return nil }
        self.target = target
        allowFrom = route.allowFrom?.filter(IPNetwork.isPlainRange)
        password = route.password
        redirectTo = route.redirectTo
        isGRPC = route.protocol == .grpc
        log = route.isLogged == true ? launch : nil
        // A route below a guarded path is an exception to that guard. Only `..` could lead out of it.
        let own = (route.path ?? "") + "/"
        let shielded = others.map { $0 + "/" }.filter { !own.hasPrefix($0) }.map { $0.lowercased() }
        shieldedPaths = others.isEmpty ? nil : shielded.sorted()
    }

    var backend: String { "r" + Digest.sha256(json).prefix(12).hexadecimal }

    /// The words after a server's address.
    var serverOptions: String { isGRPC ? " proto h2" : "" }

    /// Whether the route has a guard that other rules lack.
    func addsGuard(to old: RouteRules?) -> Bool {
        (password != nil && password != old?.password) || (allowFrom != nil && allowFrom != old?.allowFrom)
    }

    /// Returns the lines of the backend.
    ///
    /// - Parameter redirect: returns the rules that send a request to a host.
    func lines(redirect: (String) -> [String]) -> [String] {
        var lines = log == nil ? [] : RequestLogs.backendRules
        if let shieldedPaths {
            lines += Self.plainPathRules
            lines += shieldedPaths.map { "http-request deny deny_status 400 if { var(txn.plain) -m beg \($0) }" }
        }
        if let allowFrom { lines += Self.admitting(allowFrom, else: "http-request deny") }
        if let password { lines += Self.asking(for: password) }
        if let redirectTo { lines += redirect(redirectTo) }
        // A stream may wait long for its next message.
        if isGRPC { lines.append("timeout server 1h") }
        return lines
    }

    /// Returns the lines that apply an action to all clients outside some ranges.
    static func admitting(_ ranges: [String], else action: String) -> [String] {
        ranges.map { "acl allowed src \($0)" } + [ranges.isEmpty ? action : "\(action) unless allowed"]
    }

    private static func asking(for password: RoutePassword) -> [String] {
        guard let (salt, digest) = password.parts else { return ["http-request deny"] }
        return [
            "http-request auth realm Restricted unless { http_auth_user -m str -- \(password.user) } "
                + "{ http_auth_pass,concat(\(salt)),sha2(256),hex,lower -m str \(digest) }",
            "http-request del-header Authorization",
        ]
    }

    /// Sets `txn.plain` to the path as the most lenient program would read it: decoded twice, in lower case, with slashes
    /// for backslashes, and without parameters or empty segments. A path that leads upwards is refused.
    private static let plainPathRules = [
        "http-request set-var(txn.plain) path,url_dec",
        "http-request set-var(txn.plain) var(txn.plain),url_dec",
        #"http-request set-var(txn.plain) 'var(txn.plain),lower,regsub(\\x5c,/,g),regsub("[;#?[:space:]][^/]*",,g),"#
            + "concat(/),regsub(/+,/,g)'",
        "http-request deny deny_status 400 if !{ var(txn.plain) -m found } || !{ url_beg / http:// https:// } "
            + "|| { path_sub %00 } || { var(txn.plain) -m sub /../ /./ }",
    ]
}

extension IPNetwork {
    /// Whether a text is an address or a range, and safe in HAProxy's files.
    static func isPlainRange(_ text: String) -> Bool {
        text.utf8.allSatisfy { $0.isLetterOrDigit || ".:/".utf8.contains($0) } && IPNetwork(text) != nil
    }
}

import HostPort

/// Writes the files from which HAProxy starts. All paths are relative to the ingress node's directory.
extension Layout {
    /// The link to the folder with the files. Replacing it changes all of them at once.
    package static let folder = "current"
    package static let configurationName = "haproxy.cfg"
    /// An idle client loses its connection after this time. A reload's old process has no idle client afterwards.
    package static let keepAliveSeconds = 20

    static let httpMap = "\(folder)/http.map"
    static let httpsMap = "\(folder)/https.map"
    static let certificateList = "\(folder)/certificates.list"

    /// The headers by which programs learn a client's address or scheme. Many frameworks read `_` as `-`.
    private static let forgeableHeaders = [
        "x-forwarded(-.*)?", "forwarded(-for)?(-ip)?", "x-original-forwarded-.*", "x-(real|client|remote)-(ip|addr)",
        "x-(cluster-client|originating|proxyuser|true-client|appengine-user)-ip", "(true-|fastly-|fly-)?client-ip",
        "(wl-)?proxy-client-ip", "cf-(connecting-ip(v6)?|pseudo-ipv4)", "do-connecting-ip", "remote-addr",
        "x-azure-(client|socket)ip", "x-envoy-external-address", "cloudfront-viewer-address",
    ].joined(separator: "|").replacing("-", with: "[-_]")

    /// Returns the texts by their names in ``folder``.
    package func files(_ settings: IngressSettings) -> [String: String] {
        func lines(_ pairs: [String: String]) -> String { pairs.map { "\($0) \($1)\n" }.sorted().joined() }
        // The first certificate is for clients that name no known host, and `!*` keeps it from all others.
        let fallback = page == nil ? "" : "\(PageLayout.certificatePath) !*\n"
        var files = [
            Self.configurationName: configuration(settings), "http.map": lines(http), "https.map": lines(https),
            "certificates.list": fallback + certificates.map { "\($1) \($0)\n" }.sorted().joined(),
        ]
        files[TrustedProxies.fileName] = proxies?.ranges.map { $0 + "\n" }.joined()
        return files.merging(page?.files ?? [:]) { own, _ in own }
    }

    private func configuration(_ settings: IngressSettings) -> String {
        var text = Self.head(user: settings.user) + (hasLog ? RequestLogs.ringSection : "")
        text += frontend("http", bindings: bindings(settings.http, settings), firstRules: challenge)
        let tls = " ssl crt-list \(Self.certificateList)\(page == nil ? " strict-sni" : "") alpn h2,http/1.1"
        // A proxy may send the ACME service on to HTTPS before the ingress node sees its request.
        text += frontend(
            "https", bindings: bindings(settings.https, settings).map { $0 + tls },
            firstRules: proxies == nil ? [] : challenge)
        text += """
            backend clients
              stick-table type ipv6 size 256k expire 1m store conn_cur
            backend \(Self.unknown)
              http-request return status 404 content-type text/plain string "No route has this host name and path.\\n"
            backend \(Self.pending)

            """
        let ownHost = "%[req.hdr(host),field(1,:)]"
        text += Self.section("backend \(Self.redirect)", redirect(to: ownHost, keepsScheme: false, settings))
        text += page?.configuration ?? ""
        for slot in 0..<slotCount { text += Self.section("backend h\(slot)", serverLines(of: "h\(slot)")) }
        for (backend, own) in (rules ?? [:]).sorted(by: { $0.key < $1.key }) {
            let lines = own.lines { redirect(to: $0, keepsScheme: true, settings) }
            text += Self.section("backend \(backend)", lines + serverLines(of: backend))
        }
        for port in tcpPorts {
            let backend = "t\(port)"
            var lines = bindings(HostAndPort(host: settings.http.host, port: port), settings) + connectionRules
            if let ranges = tcpRanges?[backend] {
                lines += RouteRules.admitting(ranges, else: "tcp-request session reject")
            }
            text += Self.section("listen \(backend) from tcp", lines + serverLines(of: backend))
        }
        return text
    }

    private func serverLines(of backend: String) -> [String] {
        let options = rules?[backend]?.serverOptions ?? ""
        return (servers[backend] ?? [:]).map { "server \($0) \($1.address)\(options)" }.sorted()
    }

    /// The answer to an HTTP-01 challenge is its token and the thumbprint (RFC 8555, 8.3), so it needs no state.
    private var challenge: [String] {
        guard let thumbprint else { return [] }
        let start = "/.well-known/acme-challenge/"
        return [
            "http-request return status 200 content-type text/plain lf-string \"%[path,field(-1,/)].\(thumbprint)\""
                + " if { path_beg \(start) } { path_reg ^\(start)[A-Za-z0-9_-]+$ }"
        ]
    }

    /// IPv6 has a socket of its own, so that a client of IPv4 keeps its usual address in headers and logs.
    private func bindings(_ address: HostAndPort, _ settings: IngressSettings) -> [String] {
        let addsSix = settings.mayAddIPv6 && sixPorts?.contains(address.port) == true
        return ["bind \(address)\(address.host == "::" ? " v4v6" : "")"]
            + (addsSix ? ["bind [::]:\(address.port) v6only"] : [])
    }

    /// Without `noreuseport`, another HAProxy could listen at the same port and take half of the connections. A refused
    /// connection is tried at another server, which hides a crash until the engine has withdrawn the run. A buffer
    /// holds 64 kB of headers, with space for their index and for those that HAProxy adds.
    private static func head(user: String?) -> String {
        let both = """
              balance roundrobin
              retries 3
              option redispatch 1
              timeout connect 2s
            """
        return """
            # gulpd writes this file, and replaces any change.
            global
              noreuseport
              fd-hard-limit 262144
              tune.bufsize 73728
              tune.http.maxhdr 512
            \(user.map { "  user \($0)\n  group \($0)\n" } ?? "")\
            defaults tcp
              mode tcp
            \(both)
              option tcpka
              timeout client 24h
              timeout server 24h
            defaults http
              mode http
            \(both)
              option idle-close-on-response
              timeout http-request 15s
              timeout http-keep-alive \(keepAliveSeconds)s
              timeout client 1m
              timeout server 5m
              timeout tunnel 1h

            """
    }

    /// Keeps one IPv4 address, or one /64 of IPv6, to a quarter of the connections that `fd-hard-limit` allows. A trusted
    /// proxy carries many clients, so it has no such share.
    private var connectionRules: [String] {
        func share(at stage: String) -> [String] {
            let exception = proxies == nil ? "" : " unless \(TrustedProxies.isSource)"
            return [
                "tcp-request \(stage) track-sc1 src,ipmask(32,64) table clients\(exception)",
                "tcp-request \(stage) reject if { sc1_conn_cur gt 32768 }",
            ]
        }
        guard proxies?.speakProxyProtocol == true else { return share(at: "connection") }
        // The client's own address is known only once the session begins.
        return ["tcp-request connection expect-proxy layer4 if \(TrustedProxies.isSource)"] + share(at: "connection")
            + share(at: "session")
    }

    /// The headers replace those of the client, which could claim any address. Each rule costs every request its time.
    private func frontend(_ scheme: String, bindings: [String], firstRules: [String] = []) -> String {
        var rules = bindings + connectionRules + (hasLog ? RequestLogs.frontendRules : []) + firstRules
        // The look-up takes the last of several hosts. A program may take the first, which could be a guarded one.
        if self.rules != nil { rules.append("http-request deny deny_status 400 if { req.fhdr(host) -m sub , }") }
        if proxies != nil { rules += TrustedProxies.requestRules(scheme: scheme) }
        rules += [
            "http-request set-var(txn.path) path", "http-request del-header '^(\(Self.forgeableHeaders))$' -m reg",
            "http-request add-header X-Forwarded-Proto \(proxies == nil ? scheme : "%[var(txn.scheme)]")",
            "http-request add-header X-Real-IP %[src]", "option forwardfor",
        ]
        let maps = [("http", Self.httpMap), ("https", Self.httpsMap)].filter { proxies != nil || $0.0 == scheme }
            .map { (path: $1, condition: proxies == nil ? "" : " if { var(txn.scheme) -m str \($0) }") }
        let host = "req.hdr(host),field(1,:/),lower"
        rules += maps.map {
            "http-request set-var(txn.backend) \(host),concat(,txn.path,/),map_beg(\($0.path))\($0.condition)"
        }
        rules.append("use_backend %[var(txn.backend)] if { var(txn.backend) -m found }")
        // Only a request for a host without routes pays for the look-up of a wildcard.
        rules += maps.map {
            "use_backend '%[\(host),regsub(\"^[^.]+\",*),concat(,txn.path,/),map_beg(\($0.path))]'\($0.condition)"
        }
        return Self.section("frontend \(scheme)", rules + ["default_backend \(Self.unknown)"])
    }

    /// Returns the rules that send a request to a host, with its path and query. A trusted proxy has the usual ports.
    ///
    /// - Parameter keepsScheme: a request without TLS is not sent to HTTPS.
    private func redirect(to host: String, keepsScheme: Bool, _ settings: IngressSettings) -> [String] {
        func rule(_ scheme: String, port: Int? = nil) -> String {
            "http-request redirect code 308 location \(scheme)://\(host)\(port.map { ":\($0)" } ?? "")%[pathq]"
        }
        let proxied = "\(rule(keepsScheme ? "%[var(txn.scheme)]" : "https")) if \(TrustedProxies.haveSent)"
        let plain = "\(rule("http", port: settings.http.port == 80 ? nil : settings.http.port)) unless { ssl_fc }"
        return (proxies == nil ? [] : [proxied]) + (keepsScheme ? [plain] : [])
            + [rule("https", port: settings.https.port == 443 ? nil : settings.https.port)]
    }

    private static func section(_ title: String, _ lines: [String]) -> String {
        title + "\n" + lines.map { "  \($0)\n" }.joined()
    }
}

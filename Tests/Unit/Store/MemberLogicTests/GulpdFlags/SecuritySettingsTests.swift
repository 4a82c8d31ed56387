import StandardLog
import TLS
import Testing

@testable import GulpdFlags

/// Resolves flags, or a configuration file if one is given.
private func start(
    _ arguments: [String] = [], _ environment: [String: String] = [:], file: String? = nil
) throws -> (configuration: MemberConfiguration, warnings: [String]) {
    let resolution = try MemberConfiguration.resolve(
        arguments: file == nil ? arguments : ["--config-file=f.yml"], environment: environment
    ) { _ in Array((file ?? "").utf8) }
    guard case .run(let configuration, let warnings) = resolution else { throw ConfigurationError("shows a text") }
    return (configuration, warnings)
}

@Suite struct SecuritySettingsTests {
    @Test func flagsVariablesAndTheFileGiveTheSameTLSSettings() throws {
        let values = [
            "cert-file": "c", "key-file": "k", "trusted-ca-file": "ca", "client-cert-auth": "true",
            "client-cert-allowed-hostname": "a, b", "peer-cert-file": "pc", "peer-key-file": "pk",
            "peer-client-cert-file": "dc", "peer-client-key-file": "dk", "peer-cert-allowed-cn": "m1,m2",
            "peer-crl-file": "crl", "experimental-peer-skip-client-san-verification": "true",
            "tls-max-version": "TLS1.2", "cipher-suites": "TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256",
        ]
        let flags = try start(values.map { "--\($0)=\($1)" }).configuration
        #expect(flags.clientTLS.keyPair == TLSKeyPair(certificateFile: "c", keyFile: "k"))
        #expect(flags.clientTLS.authoritiesFile == "ca" && flags.clientTLS.requiresClientCertificate)
        #expect(flags.clientTLS.allowedNames == .hostNames(["a", "b"]) && flags.clientTLS.revocationsFile == nil)
        #expect(flags.peerTLS.keyPair == TLSKeyPair(certificateFile: "pc", keyFile: "pk"))
        #expect(flags.peerTLS.clientKeyPair == TLSKeyPair(certificateFile: "dc", keyFile: "dk"))
        #expect(flags.peerTLS.allowedNames == .commonNames(["m1", "m2"]) && flags.peerTLS.revocationsFile == "crl")
        #expect(!flags.peerTLS.checksSourceAddress && !flags.peerTLS.requiresClientCertificate)
        #expect(flags.peerTLS.protocols.maximumVersion == .tls12 && flags.peerTLS.protocols.cipherSuites.count == 1)

        let variables = values.map { ("ETCD_" + $0.uppercased().replacing("-", with: "_"), $1) }
        #expect(try start([], Dictionary(uniqueKeysWithValues: variables)).configuration == flags)
        let file = """
            client-transport-security:
              {cert-file: c, key-file: k, trusted-ca-file: ca, client-cert-auth: true, allowed-hostname: [a, b]}
            peer-transport-security:
              {cert-file: pc, key-file: pk, client-cert-file: dc, client-key-file: dk, allowed-cn: [m1, m2],
               crl-file: crl, skip-client-san-verification: true}
            tls-max-version: TLS1.2
            cipher-suites: [TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256]
            """
        #expect(try start(file: file).configuration == flags)
    }

    @Test func aCertificateWinsOverAutoTLSAndAPlainURLIsReported() throws {
        let (configuration, warnings) = try start(["--auto-tls", "--cert-file=c", "--key-file=k"])
        #expect(!configuration.clientTLS.isAutomatic)
        #expect(warnings.count == 2 && warnings[0] == "--auto-tls changes nothing: a certificate is given")
        #expect(warnings.last?.hasPrefix("client URL http://localhost:2379 is served without TLS") == true)
        let automatic = try start(["--peer-auto-tls", "--listen-peer-urls=unixs://p"])
        #expect(automatic.configuration.peerTLS.isAutomatic && automatic.warnings.isEmpty)
    }

    @Test func tokensAreReadAsEtcdReadsThem() throws {
        #expect(try start(["--auth-token="]).configuration.logins.tokens == .none)
        let (configuration, warnings) = try start([
            "--auth-token=jwt,pub-key=p,sign-method=EdDSA,ttl=1h,x=y", "--auth-token-ttl=7", "--bcrypt-cost=3",
        ])
        let expected = JWTSettings(signMethod: .edDSA, publicKeyFile: "p", lifetime: .seconds(3600))
        #expect(configuration.logins.tokens == .jwt(expected))
        #expect(configuration.logins.tokenLifetime == .seconds(7) && configuration.logins.bcryptCost == 10)
        #expect(warnings.count == 2)
        #expect(try start(["--bcrypt-cost=4"]).configuration.logins.bcryptCost == 4)
    }

    @Test func corruptionChecksHaveFlagsFormerNamesAndGates() throws {
        let flags = try start([
            "--experimental-initial-corrupt-check=false", "--experimental-compact-hash-check-enabled=false",
            "--experimental-corrupt-check-time=0s", "--experimental-compact-hash-check-time=2s",
        ]).configuration.corruptionChecks
        #expect(!flags.atStart && !flags.afterCompactions && flags.interval == nil)
        #expect(flags.compactionInterval == .seconds(2))
        let gates = try start([
            "--feature-gates=InitialCorruptCheck=false", "--feature-gates=CompactHashCheck = false",
            "--corrupt-check-time=0", "--compact-hash-check-time=2s",
        ])
        #expect(gates.configuration.corruptionChecks == flags && gates.warnings.isEmpty)
    }

    @Test func aFlagUnderItsFormerNameStillWinsOverAVariable() throws {
        let former = "--experimental-max-learners=2"
        let overVariable = try start([former], ["ETCD_MAX_LEARNERS": "3"])
        #expect(overVariable.configuration.membership.maxLearners == 2)
        #expect(overVariable.warnings.map { $0.prefix(17) } == ["ETCD_MAX_LEARNERS"])
        let both = try start(["--max-learners=3", former])
        #expect(both.configuration.membership.maxLearners == 3)
        #expect(both.warnings == ["--experimental-max-learners changes nothing: --max-learners is also given"])
        #expect(try start(["--max-learners=2", former]).warnings == both.warnings)
    }

    @Test func aMistypedLevelOfMetricsIsNamed() throws {
        let mistyped = try start(["--metrics=extended"])
        #expect(mistyped.warnings == ["--metrics changes nothing: its values are basic and extensive"])
        #expect(try start(["--metrics=basic"]).warnings.isEmpty && start(["--metrics=extensive"]).warnings.isEmpty)
    }

    @Test func theV2APIIsServedInSpiteOfItsDeprecation() throws {
        let both = try start(["--enable-v2", "--v2-deprecation=write-only"])
        #expect(both.configuration.v2Prefix != nil && both.warnings.map { $0.prefix(16) } == ["--v2-deprecation"])
        #expect(try start(["--v2-deprecation=write-only"]).warnings.isEmpty)
    }

    @Test func anIgnoredSettingIsNamedAsItWasWritten() throws {
        #expect(
            try start(["--feature-gates=LeaseCheckpoint=true"], ["ETCD_EXPERIMENTAL_MEMORY_MLOCK": "1"]).warnings
                .map { String($0.split(separator: " changes nothing")[0]) }
                == [
                    "ETCD_EXPERIMENTAL_MEMORY_MLOCK (--experimental-memory-mlock)",
                    "LeaseCheckpoint of --feature-gates",
                ])
    }

    @Test(arguments: ["FastLeaseKeepAlive", "PriorityRequest"])
    func aGateOfEtcd37IsAcceptedWithAWarning(gate: String) throws {
        let warnings: [String] = try start(["--feature-gates=\(gate)=true"]).warnings
        #expect(
            warnings.count == 1 && warnings.allSatisfy { $0.hasPrefix("\(gate) of --feature-gates changes nothing") })
    }

    @Test func theSectionsOfTheFileAreRead() throws {
        let (configuration, warnings) = try start(
            file: """
                socket-options: {reuse-port: true}
                experimental-snapshot-catch-up-entries: 7
                self-signed-cert-validity: 0
                peer-transport-security: {auto-tls: true}
                listen-peer-urls: https://127.0.0.1:1,https://127.0.0.1:1
                debug: true
                discovery-config:
                  token: t
                  endpoints: [h:1]
                  dial-timeout: 1000
                  max-call-send-bytes: 0
                  secure: {cacert: ca}
                  auth: {username: u, password: p}
                """)
        #expect(configuration.reusesPorts && configuration.catchUpEntries == 7)
        #expect(configuration.selfSignedCertificateYears == 1 && configuration.listenPeerURLs.count == 1)
        #expect(configuration.discovery.user == "u" && configuration.discovery.authoritiesFile == "ca")
        #expect(configuration.discovery.dialTimeoutNanoseconds == 1000)
        #expect(warnings.count == 1 && warnings[0].hasPrefix("debug in f.yml changes nothing"))
    }

    @Test func theLogIsSetAsInEtcd() throws {
        let log = try start([
            "--log-format=console", "--log-outputs=stdout,a.log", "--enable-log-rotation",
            #"--log-rotation-config-json={"MaxSize": 2, "maxage": 1, "maxbackups": 3, "compress": true}"#,
        ]).configuration.log
        #expect(log.format == .console && log.outputs == [.standardOutput, .file(Array("a.log".utf8))])
        #expect(log.rotation?.maxBytes == 2 << 20 && log.rotation?.maxAge == .seconds(86_400))
        #expect(log.rotation?.maxOldFiles == 3 && log.rotation?.compresses == true)
    }

    @Test(arguments: [
        ("--key-file=k", "--key-file needs --cert-file"),
        ("--peer-client-cert-file=c", "--peer-client-cert-file needs --peer-client-key-file"),
        ("--listen-peer-urls=https://127.0.0.1:1", "(--peer-cert-file, --peer-key-file) must be provided"),
        ("--listen-metrics-urls=https://127.0.0.1:1", "for client url https://127.0.0.1:1 with HTTPS scheme"),
        ("--listen-client-http-urls=unixs://s", "(--cert-file, --key-file) must be provided"),
        ("--listen-client-http-urls=http://localhost:2379", "cannot bind both --listen-client-urls and"),
        ("--listen-metrics-urls=http://example.org:1", "expected IP in URL for binding"),
        ("--peer-cert-allowed-cn=a --peer-cert-allowed-hostname=b", "mutually exclusive"),
        ("--peer-cert-allowed-cn=,", "it lists no name"),
        ("--cipher-suites=X", "unexpected TLS cipher suite \"X\""),
        ("--tls-min-version=TLS1.1", "unexpected TLS version \"TLS1.1\""),
        ("--tls-min-version=TLS1.3 --tls-max-version=TLS1.2", "(TLS1.3) is greater than max version (TLS1.2)"),
        ("--tls-min-version=TLS1.3 --cipher-suites=TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256", "only TLS1.3 is enabled"),
        ("--auto-tls --self-signed-cert-validity=0", "should be greater than 0"),
        ("--auth-token=magic", "must be simple or jwt"), ("--auth-token=jwt", "sign-method must be one of"),
        ("--auth-token=jwt,sign-method=none,priv-key=k", "sign-method must be one of"),
        ("--auth-token=jwt,sign-method=HS256,pub-key=k", "missing key data"),
        ("--auth-token=jwt,sign-method=HS256,priv-key=k,ttl=5", "ttl must be a duration"),
        ("--auth-token=jwt,ttl=1s,ttl=2s", "ttl is given twice"), ("--auth-token=jwt,", "NAME=VALUE"),
        ("--experimental-compact-hash-check-time=0", "--experimental-compact-hash-check-time must be >0"),
        ("--corrupt-check-time=-1s", "is negative"), ("--feature-gates=Magic=true", "unrecognized feature gate: Magic"),
        ("--feature-gates=CompactHashCheck", "NAME=true or NAME=false"),
        ("--feature-gates=InitialCorruptCheck=false --experimental-initial-corrupt-check", "contradicts"),
        ("--cors=example.org", "SCHEME://HOST"), ("--host-whitelist=,", "it lists no host"),
        ("--log-format=xml", "unrecognized --log-format"), ("--enable-log-rotation", "requires a single file path"),
        (#"--enable-log-rotation --log-outputs=a --log-rotation-config-json={"maxsize":-1}"#, "invalid log rotation"),
    ])
    func aMistakeIsRefused(arguments: String, expected: String) {
        let error = #expect(throws: ConfigurationError.self) {
            try start(arguments.split(separator: " ").map(String.init))
        }
        #expect(error?.message.contains(expected) == true, "\(error?.message ?? "")")
    }

    /// Draws values from the characters that the readers split by. A value is accepted or refused, and never traps.
    @Test func anyValueIsReadOrRefusedInOneLine() {
        let pieces = [
            "jwt", "ttl", "true", "CompactHashCheck", "http", ",", "=", ":", "/", "[", "]", " ", "*", "{", "1",
        ]
        var state: UInt64 = 1
        func draw(_ count: Int) -> Int {
            state = state &* 6_364_136_223_846_793_005 &+ 1_442_695_040_888_963_407
            return Int(state >> 33) % count
        }
        for flag in ["auth-token", "feature-gates", "cors", "host-whitelist", "log-outputs", "cipher-suites"] {
            for _ in 0..<100 {
                let value = (0..<draw(8)).map { _ in pieces[draw(pieces.count)] }.joined()
                do { _ = try start(["--\(flag)=\(value)"]) } catch { #expect("\(error)".contains(flag), "\(error)") }
            }
        }
    }
}

@Suite struct PeerPortWarningTests {
    private func warning(_ flags: String...) throws -> String? {
        let peer = ["--listen-peer-urls=https://127.0.0.1:2380", "--peer-cert-file=c", "--peer-key-file=k"]
        return try start(peer + ["--trusted-ca-file=clients"] + flags).configuration.peerPortWarning
    }

    @Test func onlyAPortThatTellsPeersFromClientsGoesWithout() throws {
        #expect(try warning()?.contains("--peer-trusted-ca-file") == true)
        #expect(try warning("--peer-trusted-ca-file=clients")?.contains("--peer-cert-allowed-cn") == true)
        #expect(try warning("--peer-trusted-ca-file=clients", "--peer-cert-allowed-cn=m1") == nil)
        #expect(try warning("--peer-trusted-ca-file=peers") == nil)
    }
}

@Suite struct BrowserPolicyTests {
    private func judge(
        _ flags: String, _ headers: [String: String], isSecure: Bool = false, hasCertificate: Bool = false
    ) throws -> BrowserPolicy.Verdict {
        let policy = try start(flags.split(separator: " ").map(String.init)).configuration.browsers
        let all = ["host": "127.0.0.1:2379"].merging(headers) { $1 }
        return policy.judge(isSecure: isSecure, hasCertificate: hasCertificate) { all[$0] }
    }

    @Test func byDefaultOnlyFormsAreRefused() throws {
        let form = "application/x-www-form-urlencoded"
        let page = "https://evil.example"
        #expect(try judge("", ["content-type": form]) == .serve(allowedOrigin: "*"))
        #expect(try judge("", ["origin": page, "content-type": form]) == .form)
        #expect(try judge("", ["origin": "null", "content-type": "text/plain"]) == .form)
        #expect(try judge("", ["origin": page, "sec-fetch-mode": "no-cors"]) == .form)
        #expect(
            try judge("", ["origin": page, "content-type": "text/plain;charset=UTF-8"]) == .serve(allowedOrigin: "*"))
    }

    @Test func aPageUsesTheBrowsersCertificateOnlyIfItIsListed() throws {
        let page = ["origin": "https://a.example"]
        #expect(try judge("", page, isSecure: true, hasCertificate: true) == .unknownOrigin)
        #expect(
            try judge("--cors=HTTPS://A.example:443/", page, isSecure: true, hasCertificate: true)
                == .serve(allowedOrigin: "https://a.example"))
    }

    @Test func aReboundNameIsNotTakenForTheMembersOwnOrigin() throws {
        #expect(try judge("--cors=none", ["origin": "http://127.0.0.1:2379"]) == .serve(allowedOrigin: nil))
        #expect(try judge("--cors=none", ["origin": "http://127.0.0.1:8000"]) == .unknownOrigin)
        let rebound = ["host": "evil.example:2379", "origin": "http://evil.example:2379"]
        #expect(try judge("--cors=none", rebound) == .unknownOrigin)
    }

    @Test(arguments: [
        ("Store.example:2379", true), ("store.example", true), ("[::1]:2379", true), ("[::1]", true),
        ("store.example.evil:2379", false), ("127.0.0.1:2379", false), ("", false),
    ])
    func onlyListedHostsAreServedWithoutTLS(host: String, isListed: Bool) throws {
        let flag = "--host-whitelist=store.example,::1"
        #expect(try (judge(flag, ["host": host]) != .unknownHost) == isListed)
        #expect(try judge(flag, ["host": host], isSecure: true) != .unknownHost)
    }
}

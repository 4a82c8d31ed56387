import HostPort
import MemberIdentity
import Testing

@testable import GulpdFlags

/// Resolves as the program does; `files` are what can be read.
private func resolve(
    _ arguments: [String] = [], _ environment: [String: String] = [:], files: [String: String] = [:]
) throws(ConfigurationError) -> MemberConfiguration {
    struct NoSuchFile: Error, CustomStringConvertible { let description = "no such file or directory" }
    let resolution = try MemberConfiguration.resolve(arguments: arguments, environment: environment) { path in
        guard let text = files[path] else { throw NoSuchFile() }
        return Array(text.utf8)
    }
    guard case .run(let configuration, _) = resolution else { throw ConfigurationError("shows a text") }
    return configuration
}

@Suite struct DefaultTests {
    @Test func withoutAnySettingsTheDefaultsAreEtcds() throws {
        let configuration = try resolve()
        #expect(configuration == MemberConfiguration())
        #expect(configuration.name == "default")
        #expect(configuration.dataDirectory == "default.etcd")
        #expect(configuration.logDirectory == nil)
        #expect(configuration.listenClientURLs.map(\.text) == ["http://localhost:2379"])
        #expect(configuration.advertiseClientURLs.map(\.text) == ["http://localhost:2379"])
        #expect(configuration.listenPeerURLs.map(\.text) == ["http://localhost:2380"])
        #expect(configuration.initialAdvertisePeerURLs.map(\.text) == ["http://localhost:2380"])
        #expect(configuration.initialCluster.text == "default=http://localhost:2380")
        #expect(configuration.initialClusterState == .new)
        #expect(configuration.initialClusterToken == "etcd-cluster")
        #expect(configuration.heartbeatIntervalMilliseconds == 100)
        #expect(configuration.electionTimeoutMilliseconds == 1000)
        #expect(configuration.snapshotCount == 100_000)
        #expect(configuration.maxRequestBytes == 1_572_864)
        #expect(configuration.maxTransactionOperations == 128)
        #expect(configuration.logLevel == .info)
    }

    @Test func theNameDecidesTheDataDirectoryAndTheInitialCluster() throws {
        let configuration = try resolve(["--name", "n1"])
        #expect(configuration.dataDirectory == "n1.etcd")
        #expect(configuration.initialCluster.text == "n1=http://localhost:2380")
    }

    @Test func theAdvertisedPeerURLsDecideTheInitialCluster() throws {
        let configuration = try resolve(["--name=n1", "--initial-advertise-peer-urls=http://h:2,http://h:1"])
        #expect(configuration.initialCluster.text == "n1=http://h:1,n1=http://h:2")
        try configuration.checkFounding()
    }

    @Test func everyDefaultInTheTableIsAcceptedWhenGiven() throws {
        for flag in Flag.all where flag.kind != .ignored && flag.name != "config-file" {
            var arguments = ["--\(flag.name)=\(flag.defaultText)"]
            if flag.name == "listen-client-urls" { arguments.append("--advertise-client-urls=\(flag.defaultText)") }
            #expect(throws: Never.self, "\(flag.name)") { try resolve(arguments) }
        }
    }
}

@Suite struct AgentTests {
    @Test func withoutTheFlagThereIsNoAgent() throws {
        #expect(try resolve([]).agent == nil)
        #expect(try resolve([]).runsMember)
        #expect(try resolve(["--agent=false"]).agent == nil)
    }

    @Test func anAgentBesideAMemberTakesTheMembersSettings() throws {
        let configuration = try resolve(["--agent", "--name=n1"], ["GULPD_AGENT_ZONE": "a"])
        #expect(configuration.runsMember)
        #expect(configuration.agent == AgentSettings(zone: "a"))
    }

    @Test func anAgentIsToldWhatItsMachineIs() throws {
        let configuration = try resolve([
            "--agent", "--agent-endpoints=http://h:1,h:2", "--agent-listen-address=[::1]:7", "--agent-labels=a=b,c=",
            "--agent-advertise-address=n1.example", "--agent-cores=1.5", "--agent-memory=1.5GiB",
            "--agent-lease-ttl=1m",
            "--agent-guard=/g", "--agent-data-dir=d",
        ])
        #expect(!configuration.runsMember)
        #expect(
            configuration.agent
                == AgentSettings(
                    endpoints: ["http://h:1", "h:2"], dataDirectory: "d", listen: HostAndPort(host: "::1", port: 7),
                    advertise: HostAndPort(host: "n1.example", port: 0), labels: ["a": "b", "c": ""],
                    millicores: 1_500, memoryBytes: 1_610_612_736, leaseSeconds: 60, guardPath: "/g"))
    }

    @Test(arguments: [
        (["--agent-zone=a"], "--agent-zone is for an agent; add --agent"),
        (["--agent", "--agent-endpoints=h:1,,h:2"], "for flag -agent-endpoints"),
        (["--agent", "--agent-endpoints=h"], "for flag -agent-endpoints"),
        (["--agent", "--agent-endpoints=h:1", "--initial-cluster=a=http://h:2"], "--initial-cluster is for a member"),
        (["--agent", "--agent-listen-address=h"], "write HOST:PORT"),
        (["--agent", "--agent-listen-address=h:70000"], "write HOST:PORT"),
        (["--agent", "--agent-listen-address=0.0.0.0:1"], "name one by --agent-advertise-address"),
        (["--agent", "--agent-advertise-address=h:0"], "write HOST or HOST:PORT"),
        (["--agent", "--agent-labels=a"], "write KEY=VALUE"), (["--agent", "--agent-labels=a=1,a=2"], "twice"),
        (["--agent", "--agent-cores=0"], "above 0"), (["--agent", "--agent-cores=nan"], "above 0"),
        (["--agent", "--agent-memory=1XB"], "write a size"), (["--agent", "--agent-memory=1e30GB"], "write a size"),
        (["--agent", "--agent-container-engine=docker"], "write unix:///PATH"),
        (["--agent", "--agent-container-engine=tcp://h"], "tcp://HOST:PORT"),
        (["--agent", "--agent-metadata-addresses=192.0.2.1,metadata"], "write IP addresses"),
        (["--agent", "--agent-ports=62000-61000"], "FIRST-LAST"),
        (["--agent", "--agent-keep=-1h"], "12h or 30d"),
        (["--agent", "--agent-door-http=door.test:80"], "write IP:PORT"),
        (["--agent", "--agent-door-tcp-ports=25,9-1"], "ports and ranges"),
        (["--agent", "--agent-lease-ttl=4s"], "from 5s to 1h"),
        (["--agent", "--agent-lease-ttl=5500ms"], "whole seconds"),
    ])
    func whatNoAgentCanRunByIsRefused(arguments: [String], complaint: String) {
        let error = #expect(throws: ConfigurationError.self) { try resolve(arguments) }
        #expect(error?.description.contains(complaint) == true, "\(String(describing: error))")
    }
}

@Suite struct PrecedenceTests {
    @Test func aFlagWinsOverTheEnvironmentAndGulpdOverEtcd() throws {
        let environment = ["ETCD_NAME": "e", "GULPD_NAME": "g", "ETCD_DATA_DIR": "d", "ETCD_MAX_TXN_OPS": ""]
        #expect(try resolve([], environment).name == "g")
        #expect(try resolve([], environment).dataDirectory == "d")
        #expect(try resolve([], environment).maxTransactionOperations == 128)
        #expect(try resolve(["--name", "f"], environment).name == "f")
    }

    @Test(arguments: [
        ["--name", "x"], ["--name=x"], ["-name", "x"], ["-name=x"], ["--pre-vote", "--name=x"],
        ["--pre-vote=true", "--name=x"], ["--enable-v2=f", "-name=x"], ["--name=a", "--name=x"], ["--name=x", "--"],
        ["--snapshot", "--name=x"],
    ])
    func flagsAreReadAsGoReadsThem(arguments: [String]) throws {
        #expect(try resolve(arguments).name == "x")
    }

    @Test(arguments: [("0x10", 16), ("16", 16), ("0b10000", 16), ("020", 16), ("0o20", 16), ("1_6", 16)])
    func numbersAreReadAsGoReadsThem(text: String, expected: Int) throws {
        #expect(try resolve(["--max-txn-ops", text]).maxTransactionOperations == expected)
    }

    @Test(arguments: [("0", 600_000), ("-1s", 600_000), ("1ms", 100), ("250ms", 250), ("1h30m", 5_400_000)])
    func progressIsToldAtMostTenTimesASecond(text: String, expected: Int) throws {
        let configuration = try resolve(["--experimental-watch-progress-notify-interval", text])
        #expect(configuration.watchProgressIntervalMilliseconds == expected)
    }

    @Test func snapshotCountZeroStandsForTheDefault() throws {
        #expect(try resolve(["--snapshot-count=0"]).snapshotCount == 100_000)
    }

    @Test func unknownVariablesAreWarnedAboutAndTheVersionsIsPassedOver() throws {
        let resolution = try MemberConfiguration.resolve(
            arguments: [], environment: ["ETCD_BOGUS": "1", "ETCD_VERSION": "3.5.1", "HOME": "/"])
        #expect(
            resolution == .run(MemberConfiguration(), warnings: ["unrecognized environment variable ETCD_BOGUS"]))
    }

    @Test func versionAndHelpAreShownWhateverElseIsGiven() throws {
        let version = try MemberConfiguration.resolve(arguments: ["--version", "x"], environment: [:])
        #expect(version == .show("gulpd Version: \(VersionText.own)\netcd Version: 3.6.14\n"))
        for argument in ["--help", "-h"] {
            guard case .show(let text) = try MemberConfiguration.resolve(arguments: [argument], environment: [:])
            else {
                Issue.record("\(argument) shows no help")
                continue
            }
            for flag in Flag.served { #expect(text.contains("--\(flag.name)")) }
        }
    }
}

@Suite struct FileTests {
    static let yaml = """
        # A member.
        name: m1
        data-dir:
        snapshot-count: 5000
        listen-client-urls: http://127.0.0.1:2379
        advertise-client-urls: 'http://127.0.0.1:2379'
        initial-cluster: m1=http://localhost:2380,m2=http://localhost:2390
        initial-cluster-state: new
        log-outputs: [stderr]
        grpc-keepalive-min-time: 5000000000
        client-transport-security:
          cert-file:
          client-cert-auth: false
        peer-transport-security: {trusted-ca-file: ''}
        """

    @Test func withAFileFlagsAndEnvironmentAreIgnored() throws {
        let configuration = try resolve(
            ["--name=flag", "--config-file", "m.yml", "--max-txn-ops=1"], ["ETCD_LOG_LEVEL": "debug"],
            files: ["m.yml": Self.yaml])
        #expect(configuration.name == "m1")
        #expect(configuration.dataDirectory == "m1.etcd")
        #expect(configuration.snapshotCount == 5000)
        #expect(configuration.maxTransactionOperations == 128)
        #expect(configuration.logLevel == .info)
        #expect(configuration.initialCluster.members.count == 2)
    }

    @Test func theFileMayBeNamedByTheEnvironment() throws {
        let files = ["a.yml": "name: a", "b.yml": "name: b", "empty.yml": ""]
        #expect(try resolve([], ["ETCD_CONFIG_FILE": "a.yml"], files: files).name == "a")
        #expect(try resolve([], ["ETCD_CONFIG_FILE": "a.yml", "GULPD_CONFIG_FILE": "b.yml"], files: files).name == "b")
        #expect(try resolve([], ["ETCD_CONFIG_FILE": "empty.yml"], files: files).name == "default")
    }

    @Test func aFileMayListenWithoutAdvertising() throws {
        let files = ["a.yml": "listen-client-urls: http://127.0.0.1:1"]
        #expect(try resolve(["--config-file=a.yml"], files: files).advertiseClientURLs.map(\.port) == [2379])
    }

    @Test(arguments: [
        ("bogus: 1", "unknown setting \"bogus\" in f.yml"),
        ("version: true", "unknown setting \"version\""),
        ("client-transport-security: {bogus: 1}", "unknown setting \"client-transport-security.bogus\""),
        ("client-transport-security: 5", "must be a mapping"),
        ("client-transport-security: {cert-file: a}", "client-transport-security.cert-file in f.yml needs --key-file"),
        ("peer-transport-security: {name: a}", "unknown setting \"peer-transport-security.name\""),
        ("snapshot-count: abc", "invalid value \"abc\" for snapshot-count in f.yml: parse error"),
        ("listen-client-urls: foo", "invalid value \"foo\" for listen-client-urls in f.yml: URL scheme"),
        ("name: {a: b}", "name in f.yml must be a plain value"),
        ("- a", "must be a mapping of settings"),
        ("a: [", "configuration file f.yml is not YAML"),
        ("name: a\nname: b", "configuration file f.yml is not YAML"),
    ])
    func aFileWithAMistakeIsRefused(text: String, expected: String) throws {
        let error = #expect(throws: ConfigurationError.self) {
            try resolve(["--config-file=f.yml"], files: ["f.yml": text])
        }
        #expect(error?.message.contains(expected) == true, "\(error?.message ?? "")")
        #expect(error?.message.contains("\n") == false)
        #expect(error?.exitCode == 1)
    }
}

@Suite struct FormTests {
    private func resolve(_ bytes: [UInt8]) throws -> (MemberConfiguration, [String]) {
        let resolution = try MemberConfiguration.resolve(arguments: ["--config-file=f.yml"], environment: [:]) { _ in
            bytes
        }
        guard case .run(let configuration, let warnings) = resolution else { throw ConfigurationError("shows a text") }
        return (configuration, warnings)
    }

    /// These settings are from etcd's sample file, in the versions of 3.5.
    @Test(arguments: [
        "enable-v2: true\ndebug: false",
        "log-level: debug\nself-signed-cert-validity: 1\ntls-min-version: 'TLS1.2'\ntls-max-version: 'TLS1.3'",
    ])
    func etcdsSampleStartsAMember(rest: String) throws {
        let sample = """
            name: 'default'
            data-dir:
            wal-dir:
            snapshot-count: 10000
            heartbeat-interval: 100
            election-timeout: 1000
            quota-backend-bytes: 0
            listen-peer-urls: http://localhost:2380
            listen-client-urls: http://localhost:2379
            max-snapshots: 5
            max-wals: 5
            cors:
            initial-advertise-peer-urls: http://localhost:2380
            advertise-client-urls: http://localhost:2379
            discovery:
            discovery-fallback: 'proxy'
            discovery-proxy:
            discovery-srv:
            initial-cluster:
            initial-cluster-token: 'etcd-cluster'
            initial-cluster-state: 'new'
            strict-reconfig-check: false
            enable-pprof: true
            proxy: 'off'
            proxy-failure-wait: 5000
            proxy-refresh-interval: 30000
            proxy-dial-timeout: 1000
            proxy-write-timeout: 5000
            proxy-read-timeout: 0
            client-transport-security: {cert-file: , key-file: , client-cert-auth: false, trusted-ca-file: , auto-tls: false}
            peer-transport-security: {cert-file: , key-file: , client-cert-auth: false, trusted-ca-file: , auto-tls: false}
            logger: zap
            log-outputs: [stderr]
            force-new-cluster: false
            auto-compaction-mode: periodic
            auto-compaction-retention: "1"
            cipher-suites: [
              TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256,
              TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384
            ]

            """
        let (configuration, warnings) = try resolve(Array((sample + rest).utf8))
        try configuration.checkFounding()
        #expect(configuration.snapshotCount == 10_000)
        #expect(configuration.autoCompaction == .periodic(nanoseconds: 3_600_000_000_000))
        // Nothing is passed over without a word.
        #expect(
            warnings.contains("enable-pprof in f.yml changes nothing: it is for profiles of Go programs"), "\(warnings)"
        )
    }

    @Test func anEmptyValueIsNoValue() throws {
        let text = Flag.all.filter {
            $0.kind != .ignored && !["config-file", "version", "auth-token"].contains($0.name)
        }
        .map { "\($0.name): ''" }.joined(separator: "\n")
        #expect(try resolve(Array(text.utf8)).0 == MemberConfiguration())
    }

    @Test func aFileInUTF16IsReadAndOneInLatin1IsRefused() throws {
        let text = "name: m1\r\ndata-dir: \"/srv/donn\u{e9}es\"\r\n"
        let utf16: [UInt8] = [0xff, 0xfe] + text.utf16.flatMap { [UInt8($0 & 255), UInt8($0 >> 8)] }
        #expect(try resolve(utf16).0.dataDirectory == "/srv/donn\u{e9}es")
        let latin1 = text.unicodeScalars.map { UInt8($0.value) }
        let error = #expect(throws: ConfigurationError.self) { try resolve(latin1) }
        #expect(error?.message.hasPrefix("configuration file f.yml, line 2: the byte 0xe9 is not UTF-8") == true)
    }

    @Test(arguments: [
        ("data-dir: “data”", "data-dir in f.yml: the typographic quote “ (U+201C)"),
        ("data-dir: data\u{a0}", "data-dir in f.yml: a no-break space (U+00A0)"),
        ("name:\u{a0}a\n\nwal-dir: b", "line 1 has a no-break space (U+00A0)"),
        ("```\nname: a\n```", "remove the line of ```"),
    ])
    func whatLooksLikeSomethingElseIsNamed(text: String, expected: String) {
        let error = #expect(throws: ConfigurationError.self) { try resolve(Array(text.utf8)) }
        #expect(error?.message.contains(expected) == true, "\(error?.message ?? "")")
    }

    @Test func whatProgramsWriteAsJSONIsRead() throws {
        #expect(
            try resolve(Array(#"{"name": "m1", "data-dir": "/srv/\ud83d\ude00"}"#.utf8)).0.dataDirectory == "/srv/😀")
    }

    @Test func truthHasTheWordsOfYAML() throws {
        #expect(try resolve(Array("force-new-cluster: no\npre-vote: On".utf8)).0 == MemberConfiguration())
        #expect(try !resolve(Array("enable-grpc-gateway: off".utf8)).0.servesJSON)
        #expect(try resolve(Array("name: m".utf8)).0.sharesFairly)
        #expect(try !resolve(Array("fair-share: off".utf8)).0.sharesFairly)
    }
}

@Suite struct SystemTextTests {
    @Test(arguments: [
        Array("/srv/a é 😀".utf8), Array("/srv/donn".utf8) + [0xe9] + Array("es".utf8),
        [0xff, 0xc3, 0x28, 0xe2, 0x82, 0xed, 0xa0, 0x80],
        Array("\u{10fee9}\u{10fdff}".utf8), [],
    ])
    func bytesComeBackAsTheyWere(bytes: [UInt8]) {
        #expect(SystemText.bytes(of: SystemText.text(of: bytes)) == bytes)
        #expect(
            SystemText.withPath(SystemText.text(of: bytes)) {
                UnsafeRawBufferPointer(start: $0, count: bytes.count).elementsEqual(bytes)
            })
    }

    @Test func onlyAPathMayHaveOtherBytesThanUTF8() throws {
        let odd = SystemText.text(of: [0x61, 0xe9])
        #expect(odd != SystemText.text(of: [0x61, 0xe8]))
        #expect(try resolve(["--data-dir", odd], ["ETCD_WAL_DIR": odd]).dataDirectory == odd)
        #expect(throws: ConfigurationError.self) { try resolve(["--name", odd]) }
        #expect(throws: ConfigurationError.self) { try resolve(["--agent", "--data-dir", odd]) }
        #expect(try resolve(["--agent", "--data-dir", odd, "--agent-data-dir=a"]).agent?.dataDirectory == "a")
    }
}

@Suite struct RefusalTests {
    /// The conditions and exit codes were compared with etcd 3.5.1, except where a row says otherwise.
    @Test(
        arguments: [
            (["--bogus"], 2, "flag provided but not defined: -bogus"),
            (["--name"], 2, "flag needs an argument: -name"),
            (["--=x"], 2, "bad flag syntax: --=x"),
            (["---name=x"], 2, "bad flag syntax"),
            (["--snapshot-count=abc"], 2, "invalid value \"abc\" for flag -snapshot-count: parse error"),
            (["--snapshot-count=-1"], 2, "parse error"),
            (["--snapshot-count="], 2, "parse error"),
            (["--snapshot-count=0x"], 2, "parse error"),
            (["--snapshot-count=18446744073709551616"], 2, "value out of range"),
            (["--snapshot-count=18446744073709551615"], 2, "value out of range"),  // etcd takes it
            (["--pre-vote=bogus"], 2, "invalid value \"bogus\" for flag -pre-vote: parse error"),
            (["--initial-cluster-state=bogus"], 2, "for flag -initial-cluster-state: invalid value"),
            (["--listen-client-urls=foo"], 2, "URL scheme must be http, https, unix, or unixs: foo"),
            (["--listen-client-urls=http://127.0.0.1"], 2, "URL address does not have the form \"host:port\""),
            (["--listen-client-urls=http://127.0.0.1:1/a"], 2, "URL must not contain a path"),
            (["--listen-peer-urls="], 2, "URL scheme must be"),
            (["extra"], 1, "'extra' is not a valid flag"),
            (["--", "extra"], 1, "'extra' is not a valid flag"),
            (["--listen-client-urls=http://127.0.0.1:1"], 1, "--advertise-client-urls is required when"),
            (
                ["--listen-client-urls=http://example.com:1", "--advertise-client-urls=http://h:1"], 1,
                "expected IP in URL for binding (http://example.com:1)"
            ),
            (["--listen-peer-urls=http://example.com:1"], 1, "--listen-peer-urls: expected IP in URL for binding"),
            (["--advertise-client-urls=http://:1"], 1, "unexpected empty host (http://:1)"),
            (["--heartbeat-interval=0"], 1, "--heartbeat-interval must be >0 (set to 0ms)"),
            (["--election-timeout=0"], 1, "--election-timeout must be >0 (set to 0ms)"),
            (["--election-timeout=499"], 1, "--election-timeout[499ms] should be at least as 5 times"),
            (["--election-timeout=50001"], 1, "is too long, and should be set less than 50000ms"),
            (["--heartbeat-interval=9223372036854775807"], 1, "should be at least as 5 times"),
            (["--initial-cluster=foo=http://h:1"], 1, "couldn't find local name \"default\" in the initial cluster"),
            (
                ["--initial-cluster=foo"], 1,
                "error setting up initial cluster: \"foo\" in the initial cluster has no URL"
            ),
            (["--initial-cluster="], 1, "the initial cluster is empty"),
            (["--initial-cluster=default=http://h:1,b=http://h:1"], 1, "has duplicate url http://h:1"),
            (["--initial-advertise-peer-urls=http://h:1,http://h:1"], 1, "has duplicate url"),
            (["--config-file=none.yml"], 1, "open none.yml: no such file or directory"),
            (["--proxy=on"], 1, "--proxy must be 'off': the v2 proxy is not served"),  // etcd 3.5 serves it
            (["--auto-compaction-mode=bogus"], 1, "unknown --auto-compaction-mode \"bogus\""),
            (["--auto-compaction-retention=soon"], 1, "error parsing --auto-compaction-retention \"soon\""),
            (
                ["--auto-compaction-mode=revision", "--auto-compaction-retention=5m"], 1,
                "it is how many revisions are kept"
            ),
            (["--log-level=bogus"], 1, "unrecognized --log-level: \"bogus\""),  // etcd panics
        ] as [([String], Int32, String)])
    func aMistakeIsRefusedInOneLine(arguments: [String], exitCode: Int32, expected: String) throws {
        let error = #expect(throws: ConfigurationError.self) { try resolve(arguments).checkFounding() }
        #expect(error?.message.contains(expected) == true, "\(error?.message ?? "")")
        #expect(error?.message.contains("\n") == false)
        #expect(error?.exitCode == exitCode)
    }

    /// As in etcd: a member that has data starts whatever these say, so that only one without any may be refused for them.
    @Test(arguments: [
        ["--initial-cluster=foo=http://h:1"], ["--initial-cluster=foo"], ["--initial-cluster="],
        ["--initial-cluster=default=http://h:1,b=http://h:1"],
        ["--initial-advertise-peer-urls=http://h:1,http://h:1"],
        ["--initial-advertise-peer-urls=http://h:1", "--initial-cluster=default=http://h:2"],
    ])
    func onlyAFounderIsRefusedForWhatAClusterBeginsWith(arguments: [String]) throws {
        let configuration = try resolve(arguments)
        #expect(throws: ConfigurationError.self) { try configuration.checkFounding() }
    }

    @Test func aBadVariableIsAConfigurationMistake() throws {
        let error = #expect(throws: ConfigurationError.self) { try resolve([], ["ETCD_SNAPSHOT_COUNT": "abc"]) }
        #expect(error == ConfigurationError("invalid value \"abc\" for ETCD_SNAPSHOT_COUNT: parse error"))
        let unserved = #expect(throws: ConfigurationError.self) { try resolve([], ["GULPD_PROXY": "on"]) }
        #expect(unserved?.message.hasPrefix("GULPD_PROXY (--proxy) must be 'off'") == true)
    }

    @Test(arguments: [
        ["--grpc-keepalive-interval=120m"], ["--enable-v2=0"],
        ["--backend-batch-interval=0"], ["--max-wals=0x5"], ["--log-outputs=stderr"], ["--peer-heartbeat-interval=7"],
    ])
    func whatIsNotServedMayBeSetToItsDefaultInAnySpelling(arguments: [String]) throws {
        #expect(try resolve(arguments) == MemberConfiguration())
    }

    @Test func theKeysOfV2StayApartFromThePlatforms() throws {
        #expect(try resolve(["--enable-v2v3=/"]).v2Prefix == nil)
        #expect(try resolve(["--enable-v2"]).v2Prefix == "/_v2")
        #expect(try resolve(["--enable-v2", "--enable-v2v3=/apples/"]).v2Prefix == "/apples")
        for prefix in ["/", "/app", "/megam/v2"] {
            #expect(throws: ConfigurationError.self) { try resolve(["--enable-v2", "--enable-v2v3=\(prefix)"]) }
        }
    }

    @Test func theQuotaIsTwoGibibytesUnlessItIsSetOrTurnedOff() throws {
        #expect(try resolve([]).spaceQuotaBytes == 2_147_483_648)
        #expect(try resolve(["--quota-backend-bytes=0"]).spaceQuotaBytes == 2_147_483_648)
        #expect(try resolve(["--quota-backend-bytes=17179869184"]).spaceQuotaBytes == 17_179_869_184)
        #expect(try resolve(["--quota-backend-bytes=-1"]).spaceQuotaBytes == nil)
    }

    @Test(arguments: [
        (["--auto-compaction-retention=2"], AutoCompaction.periodic(nanoseconds: 7_200_000_000_000)),
        (["--auto-compaction-retention=90s"], .periodic(nanoseconds: 90_000_000_000)),
        (["--auto-compaction-mode=revision", "--auto-compaction-retention=1000"], .revision(count: 1000)),
        (["--auto-compaction-mode=revision"], .off),
    ])
    func automaticCompactionIsSpelledAsForEtcd(arguments: [String], expected: AutoCompaction) throws {
        #expect(try resolve(arguments).autoCompaction == expected)
    }

    @Test func theHistoryOfAgentsIsBoundedUnlessThatIsSetByHand() throws {
        #expect(try resolve([]).boundsPlatformHistory)
        #expect(try resolve(["--auto-compaction-retention="]).boundsPlatformHistory)
        let kept = try resolve(["--auto-compaction-retention=0h"])
        #expect(kept.autoCompaction == .off && !kept.boundsPlatformHistory)
    }

    @Test func connectionsAreBoundedAsTold() throws {
        let configuration = try resolve([
            "--max-concurrent-streams=7", "--grpc-keepalive-min-time=1s", "--grpc-keepalive-interval=0",
            "--grpc-keepalive-timeout=500ms",
        ])
        #expect(configuration.maxConcurrentStreams == 7)
        #expect(configuration.clientPings.minimumInterval == 1_000_000_000)
        #expect(configuration.clientPings.interval == 0 && configuration.clientPings.timeout == 500_000_000)
        #expect(try resolve(["--max-concurrent-streams=4294967295"]).maxConcurrentStreams == 65_536)
    }

    @Test func aMemberListedElsewhereThanItAdvertisesIsRefusedToFound() throws {
        func founding(_ advertised: String, _ listed: String) throws {
            try resolve(["--initial-advertise-peer-urls=\(advertised)", "--initial-cluster=default=\(listed)"])
                .checkFounding()
        }
        try founding("http://127.0.0.1:1", "http://127.0.0.1:1")
        try founding("http://127.0.0.1:1", "http://localhost:1")
        #expect(throws: ConfigurationError.self) { try founding("http://127.0.0.1:1", "http://127.0.0.1:2") }
        #expect(throws: ConfigurationError.self) { try founding("http://127.0.0.1:1", "http://127.0.0.2:1") }
        #expect(throws: ConfigurationError.self) {
            try founding("http://127.0.0.1:1", "http://127.0.0.1:1,default=http://127.0.0.1:2")
        }
    }
}

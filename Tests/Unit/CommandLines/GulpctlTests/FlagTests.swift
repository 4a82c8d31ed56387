import Testing

@testable import GulpctlCommands

func words(_ text: String...) -> [[UInt8]] { text.map { Array($0.utf8) } }

struct FlagTests {
    private func parse(_ arguments: [[UInt8]]) throws -> ParsedFlags {
        try FlagParser(GetCommand.command.flags + GlobalOptions.flags).parse(arguments)
    }

    @Test func flagsAndArgumentsMayBeMixedInAnyOrder() throws {
        let flags = try parse(words("a", "--prefix", "--limit", "3", "z", "-w", "json"))
        #expect(flags.arguments == words("a", "z"))
        #expect(flags.bool("prefix") && flags.int("limit") == 3 && flags.string("write-out") == "json")
    }

    @Test(arguments: [["-w", "json"], ["-wjson"], ["-w=json"], ["--write-out", "json"], ["--write-out=json"]])
    func aValueMayStandInAnyOfPflagsPlaces(arguments: [String]) throws {
        #expect(try parse(arguments.map { Array($0.utf8) }).string("write-out") == "json")
    }

    @Test func everythingAfterTwoDashesIsAnArgument() throws {
        let flags = try parse(words("a", "--", "--prefix", "--", "-x"))
        #expect(flags.arguments == words("a", "--prefix", "--", "-x"))
        #expect(flags.separator == 1 && !flags.bool("prefix"))
    }

    @Test func endpointsGivenAgainAreAdded() throws {
        let flags = try parse(words("--endpoints", "a:1,b:2", "--endpoints=c:3"))
        #expect(flags["endpoints"] == .list(["a:1", "b:2", "c:3"]))
    }

    @Test func aKeyNeedNotBeUTF8() throws {
        #expect(try parse([[0xff, 0x2d]]).arguments == [[0xff, 0x2d]])
    }

    @Test(
        arguments: [
            (["--bogus"], "unknown flag: --bogus"),
            (["--limit"], "flag needs an argument: --limit"),
            (["-w"], "flag needs an argument: 'w' in -w"),
            (["-z"], "unknown shorthand flag: 'z' in -z"),
            (["-help"], "unknown shorthand flag: 'e' in -elp"),
            (["--=x"], "bad flag syntax: --=x"),
            (
                ["--limit", "x"],
                #"invalid argument "x" for "--limit" flag: strconv.ParseInt: parsing "x": invalid syntax"#
            ),
            (["--prefix="], #"invalid argument "" for "--prefix" flag: strconv.ParseBool: parsing "": invalid syntax"#),
            (
                ["--command-timeout", "5"],
                #"invalid argument "5" for "--command-timeout" flag: time: missing unit in duration "5""#
            ),
        ] as [([String], String)])
    func whatCannotBeReadIsNamedAsPflagNamesIt(arguments: [String], text: String) {
        #expect(throws: FlagFailure(text: text)) { try parse(arguments.map { Array($0.utf8) }) }
    }

    private func options(_ arguments: [[UInt8]], _ environment: [String: String]) throws -> GlobalOptions {
        try GlobalOptions(FlagParser(GlobalOptions.flags).parse(arguments), environment)
    }

    @Test func theEnvironmentStandsInForFlagsAndGulpctlsOwnWins() throws {
        let environment = ["ETCDCTL_ENDPOINTS": "a:1,b:2", "ETCDCTL_HEX": "true", "ETCDCTL_WRITE_OUT": "json"]
        let plain = try options([], environment)
        #expect(plain.endpoints == ["a:1", "b:2"] && plain.isHex && plain.writeOut == "json")
        let both = try options([], environment.merging(["GULPCTL_ENDPOINTS": "c:3"]) { $1 })
        #expect(both.endpoints == ["c:3"])
        #expect(try options(words("--endpoints", "d:4"), ["GULPCTL_ENDPOINTS": "c:3"]).endpoints == ["d:4"])
    }

    @Test func aFlagWinsOverEtcdctlsVariable() throws {
        #expect(try options(words("--endpoints", "d:4"), ["ETCDCTL_ENDPOINTS": "a:1"]).endpoints == ["d:4"])
    }

    @Test func whatIsNotServedYetIsRefusedByName() throws {
        #expect(throws: CommandFailure("--discovery-srv is not served by this version of gulpctl", .badFeature)) {
            try options(words("--discovery-srv", "example.com"), [:]).checkServed()
        }
        try options(words("--insecure-transport=true"), [:]).checkServed()
    }

    @Test func debugShowsNoSecret() throws {
        let given = words("--user", "ann:secret", "--password", "secret")
        let shown = try options(given, ["ETCDCTL_AUTH_JWT_TOKEN": "secret"]).assignments
        #expect(shown.contains("ETCDCTL_USER=ann:(hidden)\n") && !shown.contains("secret"))
    }

    @Test(arguments: [
        ("127.0.0.1:2379", "127.0.0.1:2379"), ("http://h:1", "h:1"), ("http://h:1/path", "h:1"), (" h:1", "h:1"),
        ("\"h:1\"", "h:1"), ("[::1]:2379", "[::1]:2379"), (":2379", "127.0.0.1:2379"),
    ])
    func endpointsAreReadWithAndWithoutAScheme(text: String, shown: String) throws {
        #expect(try Endpoint(text).description == shown)
    }

    @Test(arguments: ["h", "h:", "h:0", "h:65536", "ftp://h:1", "unix://", "::1:2379"])
    func anEndpointThatCannotBeReachedIsRefused(text: String) {
        #expect(throws: CommandFailure.self) { try Endpoint(text) }
    }

    @Test func withoutEndpointsThereIsNoConnection() throws {
        #expect(throws: CommandFailure("etcdclient: no available endpoints", .badConnection)) {
            try Endpoint.list([""])
        }
        #expect(try Endpoint.list(["a:1", ""]).count == 1)
    }
}

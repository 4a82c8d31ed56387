import Foundation
import SeededRandom
import Testing

@testable import EtcdClient

@Suite struct Access {
    private func read(_ flags: [EtcdAccess.Flag: String], _ environment: [String: String] = [:]) throws -> EtcdAccess {
        try EtcdAccess(flags: flags, environment: environment, prefixes: ["OWN_", "ETCDCTL_"])
    }

    @Test func aFlagWinsOverTheProgramsVariableAndThatOverEtcdctls() throws {
        let both = ["OWN_USER": "own:1", "ETCDCTL_USER": "other:2"]
        #expect(try read([:], both).credentials == EtcdCredentials(user: "own", password: "1"))
        #expect(try read([.user: "ann:a:b"], both).credentials == EtcdCredentials(user: "ann", password: "a:b"))
        #expect(try read([.password: "3"], both).credentials == EtcdCredentials(user: "own", password: "3"))
        #expect(try read([.user: "a:b", .password: "c"]).credentials == EtcdCredentials(user: "a:b", password: "c"))
        #expect(try read([.user: "ann"], ["ETCDCTL_PASSWORD": "p"]).credentials?.password() == "p")
        #expect(try read([.user: ""], both).credentials == nil)
        #expect(try EtcdAccess(flags: [.user: "ann"], askPassword: { "typed" }).credentials?.password() == "typed")
    }

    @Test(arguments: [
        ([EtcdAccess.Flag.cert: "c.pem"], "--cert needs --key"), ([.key: "k.pem"], "--key needs --cert"),
        ([.user: "ann"], "--user has no password"), ([.passwordFile: "p"], "--password-file needs --user"),
        ([.user: "ann", .password: "secret", .passwordFile: "p"], "--password and --password-file are both set"),
        ([.user: "ann", .passwordFile: "/nonexistent"], "--password-file: cannot read the password in /nonexistent"),
        ([.user: "ann", .passwordFile: "/dev/zero"], "--password-file: cannot read the password in /dev/zero"),
        ([.cacert: "/nonexistent"], "--cacert: "), ([.token: "secret\n"], "--auth-jwt-token: a token is one word"),
        ([.insecureTransport: "no"], "--insecure-transport \"no\": write true or false"),
    ])
    func aMistakeNamesItsFlagAndNoSecret(flags: [EtcdAccess.Flag: String], beginning: String) {
        let error = #expect(throws: EtcdError.self) { try read(flags) }
        #expect(error?.message.hasPrefix(beginning) == true && error?.message.contains("secret") == false)
    }

    @Test func printingShowsNoPassword() throws {
        let access = try read([.user: "ann:secret"])
        var options = EtcdClientOptions()
        access.apply(to: &options, endpoints: [])
        var text = "\(access) \(options)"
        dump(options, to: &text)
        #expect(text.contains("ann") && !text.contains("secret"))
    }

    @Test func onlyAnEndpointWithoutASchemeFollowsTheSettings() throws {
        func urls(_ flags: [EtcdAccess.Flag: String], _ texts: String...) throws -> [String] {
            var options = EtcdClientOptions()
            let endpoints = try texts.map { try EtcdEndpoint($0) }
            try read(flags).apply(to: &options, endpoints: endpoints)
            return try EtcdClient(endpoints: endpoints, options: options).givenEndpoints.map(\.url)
        }
        #expect(try urls([:], "h:1", "https://h:1", "unix:a.sock") == ["http://h:1", "https://h:1", "unix://a.sock"])
        #expect(try urls([.skipsVerification: "true"], "h:1") == ["http://h:1"])
        #expect(
            try urls([.insecureTransport: "false"], "h:1", "http://h:1", "unix:///s")
                == ["https://h:1", "http://h:1", "unixs:///s"])
    }

    @Test func aClientNeverFollowsMembersDownToPlainText() throws {
        let announced = ["http://a:1", "https://b:1", "unix://c:1"]
        func followed(_ given: String, hasTLSSettings: Bool = false) throws -> [String] {
            EtcdClient.usable(announced, given: [try EtcdEndpoint(given)], hasTLSSettings: hasTLSSettings).map(\.url)
        }
        #expect(try followed("https://h:1") == ["https://b:1"])
        #expect(try followed("unixs://h:1") == ["https://b:1"])
        #expect(try followed("h:1") == ["http://a:1"])
        #expect(try followed("http://h:1", hasTLSSettings: true) == ["http://a:1", "https://b:1"])
    }

    @Test func anyEndpointThatIsReadPrintsAsItself() {
        let pieces = ["http", "https", "unix", "unixs", "://", ":", "/", "[", "]", "::1", "h", "2379", "@", "é", "\0"]
        var random = SplitMix64(seed: 1)
        var accepted = 0
        for _ in 0..<20_000 {
            let text = (0..<Int.random(in: 1...6, using: &random)).compactMap { _ in
                pieces.randomElement(using: &random)
            }
            guard let endpoint = try? EtcdEndpoint(text.joined()) else { continue }
            accepted += 1
            #expect((try? EtcdEndpoint(endpoint.url)) == endpoint, "\(text.joined())")
        }
        #expect(accepted > 100)
    }
}

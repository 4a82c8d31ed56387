import CloudModel
import Foundation
import Testing

@testable import Provisioners

/// IMDSv2 on a machine with the role `voters`.
private struct FakeMetadata: FakeAPI {
    var key: String? = EC2KeyTests.session("one", until: "13:00", field: "Token")

    static func name(of request: CloudLink.Request) -> String { request.method }

    func answer(_ request: CloudLink.Request) -> CloudLink.Answer {
        let path = request.url.components(separatedBy: "/latest/").last ?? ""
        if request.method == "PUT", path == "api/token", request.headers["x-aws-ec2-metadata-token-ttl-seconds"] != nil
        {
            return .init(status: 200, body: Array("pass==".utf8))
        }
        guard request.headers["x-aws-ec2-metadata-token"] == "pass==" else { return .init(status: 401) }
        let roles = "meta-data/iam/security-credentials/"
        guard let key, let text = [roles: "voters\n", roles + "voters": key][path] else { return .init(status: 404) }
        return .init(status: 200, body: Array(text.utf8))
    }
}

struct EC2KeyTests: EC2Suite {
    let wire = FakeWire<FakeEC2>()
    let home: Home
    let shell: [String: String]

    /// `aws` is a link to bash, which finds the script `configure` in the PATH.
    init() throws {
        home = try Home([
            ".aws/config": "[profile work]\nsso_session = company\nregion = us-east-1",
            "key": Self.session("one", until: "13:00"), "calls": "",
            "configure": #"echo "$*" >>~/calls; /bin/cat ~/key"#,
        ])
        try FileManager.default.createSymbolicLink(atPath: home.path + "/aws", withDestinationPath: "/bin/bash")
        shell = ["HOME": home.path, "PATH": home.path, EC2.personVariable: "true"]
    }

    static func session(_ token: String, until time: String, field: String = "SessionToken") -> String {
        """
        {"Version": 1, "AccessKeyId": "ASIA", "SecretAccessKey": "h1dden", "\(field)": "\(token)",
         "Expiration": "2015-08-30T\(time):00.123456+00:00"}
        """
    }

    private var calls: [Substring] {
        get throws { try String(contentsOfFile: home.path + "/calls", encoding: .utf8).split(separator: "\n") }
    }

    private func write(_ text: String, to name: String) throws {
        try text.write(toFile: "\(home.path)/\(name)", atomically: true, encoding: .utf8)
    }

    /// Keeps the cloud in one shell, and uses it in another that lacks AWS_PROFILE.
    private func keptDriver() throws -> EC2Provisioner {
        let kept = try EC2.discover(given: [:], environment: shell.merging(["AWS_PROFILE": "work"]) { $1 })
        #expect(kept.credentials.values.isEmpty)
        return try driver(keys: KeySource(DriverSettings(kept.settings), environment: shell))
    }

    private func token(of driver: EC2Provisioner) async throws -> String? {
        _ = try await driver.list()
        return await wire.requests.last?.headers["x-amz-security-token"]
    }

    @Test func awsIsAskedAgainBeforeTheExpiryAndAfterARefusal() async throws {
        let driver = try keptDriver()
        #expect(try await token(of: driver) == "one")
        try write(Self.session("two", until: "14:00"), to: "key")
        wire.advance(seconds: 18 * 60)
        #expect(try await token(of: driver) == "one")
        wire.advance(seconds: 2 * 60)
        #expect(try await token(of: driver) == "two")
        try write(Self.session("three", until: "14:00"), to: "key")
        await wire.change { $0.expiredTokens = ["two"] }
        #expect(try await token(of: driver) == "three")
        await wire.change { $0.expiredTokens = ["three"] }
        #expect(await failure { try await driver.list() }?.advice?.contains("log in again") == true)
        #expect(try calls == Array(repeating: "export-credentials --format process --profile=work", count: 4))
    }

    @Test(arguments: [
        ("echo Token has expired >&2; exit 253", "Token has expired"), ("exit 2", "CLI 2.9"), ("echo h1dden", "no key"),
    ])
    func aKeyServesUntilItsEndWhenAwsFails(script: String, words: String) async throws {
        let driver = try keptDriver()
        _ = try await driver.list()
        try write(script, to: "configure")
        wire.advance(seconds: 20 * 60)
        #expect(try await token(of: driver) == "one")
        wire.advance(seconds: 5 * 60)
        let error = try #require(await failure { try await driver.list() })
        #expect(
            error.kind == .credentials && error.description.contains(words) && !error.description.contains("h1dden"))
    }

    @Test func aSessionInAFileIsReadAnew() async throws {
        let file = "[work]\naws_access_key_id = A\naws_secret_access_key = S\naws_session_token = "
        try write("", to: ".aws/config")
        try write(file + "old", to: ".aws/credentials")
        let driver = try keptDriver()
        #expect(try await token(of: driver) == "old")
        try write(file + "new", to: ".aws/credentials")
        await wire.change { $0.expiredTokens = ["old"] }
        #expect(try await token(of: driver) == "new")
    }

    @Test(arguments: [("12:50", true), ("13:30", false)])
    func anExportedSessionMustOutlastACreation(end: String, isRefused: Bool) async throws {
        let variables = [
            "AWS_ACCESS_KEY_ID": "A", "AWS_SECRET_ACCESS_KEY": "S", "AWS_SESSION_TOKEN": "T",
            "AWS_CREDENTIAL_EXPIRATION": "2015-08-30T\(end):00Z",
        ]
        let keys = try KeySource(DriverSettings([:]), environment: shell.merging(variables) { $1 })
        #expect(
            await failure { try await driver(keys: keys).assess(needs()) }?.kind == (isRefused ? .credentials : nil))
    }

    @Test func aServerRunsNoProgram() async throws {
        let server = shell.filter { $0.key != EC2.personVariable }
        let given = ["profile": "work", EC2.personVariable: "true"]
        #expect(await failure { try EC2.discover(given: given, environment: server) }?.subject == "profile")
        #expect(await failure { try KeySource(DriverSettings(given), environment: server) }?.subject == "access-key-id")
        #expect(try calls.isEmpty)
    }

    @Test func theInstanceRoleIsRenewedAndCreatesNoCluster() async throws {
        let service = FakeWire<FakeMetadata>()
        var metadata = try InstanceMetadata(environment: ["AWS_EC2_METADATA_SERVICE_ENDPOINT": "http://127.0.0.1/"])
        metadata.link = service.link
        let driver = try driver(keys: .instanceRole(metadata))
        await service.disturb("PUT", [.answer(.init(status: 503))])
        #expect(try await driver.check().warnings == nil)
        #expect(try await token(of: driver) == "one")
        await service.change { $0.key = Self.session("two", until: "14:00", field: "Token") }
        wire.advance(seconds: 20 * 60)
        #expect(try await token(of: driver) == "two")
        #expect(await failure { try await driver.assess(needs()) }?.subject == "another cluster")
        await service.change { $0.key = nil }
        #expect(await failure { try await metadata.key() }?.kind == .credentials)
        #expect(await failure { try InstanceMetadata(environment: ["AWS_EC2_METADATA_DISABLED": "True"]) } != nil)
    }

    @Test func aCloudThatIsAddedAgainKeepsItsRoleAndNoOtherGetsIt() async throws {
        let role = ["instance-role": "true", "region": "us-east-1"]
        func add(_ given: [String: String], _ secrets: [String: String] = [:], over former: [String: String]) throws
            -> [String: String]
        {
            try EC2.replacing(former, by: given, credentials: CloudCredentials(secrets), isServer: true)
        }
        let narrowed = try add(["allow-from": "203.0.113.7"], over: role)
        #expect(narrowed == role.merging(["allow-from": "203.0.113.7"]) { $1 })
        #expect(try add(["allow-from": ""], over: narrowed) == role)
        #expect(try add([:], Self.keys, over: role).isEmpty)
        for (given, former, subject) in [
            (role, [:], "instance-role"), (["endpoint": "https://a.example"], role, "endpoint"),
        ] {
            #expect(await failure { try add(given, over: former) }?.subject == subject)
            #expect(await failure { try add([:], given, over: former) }?.subject == subject)
        }
        #expect(try EC2.replacing([:], by: role, credentials: CloudCredentials(), isServer: false) == role)
    }
}

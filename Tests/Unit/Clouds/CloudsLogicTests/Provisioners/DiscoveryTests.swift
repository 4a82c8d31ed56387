import CloudModel
import Testing

@testable import Provisioners

struct DiscoveryTests {
    static let aws = [
        ".aws/credentials": """
        # Keys
        [default]
        aws_access_key_id=DEFAULT
        aws_secret_access_key = a/b+c=

        [work] ; a comment
          AWS_ACCESS_KEY_ID = WORK
          aws_secret_access_key: w
        """,
        ".aws/config": """
        [default]
        region = eu-west-1
        aws_session_token = stale
        [profile "work"]
        s3 =
          region = wrong
        region = eu-north-1
        services = own
        ca_bundle = ~/ca.pem
        [services own]
        ec2 =
          endpoint_url = https://ec2.example
        [profile sso]
        sso_session = company
        """,
        "ca.pem": "Subject\n-----BEGIN CERTIFICATE-----\nAA\n-----END CERTIFICATE-----\nthe key\n",
    ]
    static let openStack = [
        ".config/openstack/clouds.yaml": """
        clouds:
          home: &home
            auth:
              auth_url: https://keystone.example:5000
              username: "ada"
              project_name: shop
              project_id: 0123
              user_domain_name: Default
            default_domain: other
            regions: [{name: One}, Two]
          twin:
            <<: *home
            region-name: Two
          app:
            auth_type: v3applicationcredential
            auth: {auth_url: "https://b.example", application_credential_id: i, application_credential_secret: s}
          sso: {auth_type: v3oidcpassword}
        """,
        ".config/openstack/secure.yaml": "clouds:\n  home:\n    auth:\n      password: 007\n",
    ]

    @Test(arguments: encodings.indices)
    func profilesAreReadHoweverTheyWereSaved(encoding: Int) throws {
        let home = try Home(Self.aws, as: encodings[encoding])
        #expect(
            try home.discover(EC2.self) == [
                "access-key-id": "DEFAULT", "secret-access-key": "a/b+c=", "region": "eu-west-1",
            ])
        let work = [
            "access-key-id": "WORK", "secret-access-key": "w", "region": "eu-north-1",
            "endpoint": "https://ec2.example",
            "ca-certificates": "-----BEGIN CERTIFICATE-----\nAA\n-----END CERTIFICATE-----\n",
        ]
        #expect(try home.discover(EC2.self, [:], ["AWS_PROFILE": "work"]) == work)
    }

    @Test func variablesBeatProfilesUnlessOneIsNamed() async throws {
        let home = try Home(Self.aws)
        let variables = [
            "AWS_ACCESS_KEY_ID": "ENV\r", "AWS_SECRET_ACCESS_KEY": "e", "AWS_SESSION_TOKEN": "t", "AWS_PROFILE": "sso",
            "AWS_DEFAULT_REGION": "us-east-2", "AWS_ENDPOINT_URL": "https://all.example",
        ]
        let shared = ["region": "us-east-2", "endpoint": "https://all.example", "iam-endpoint": "https://all.example"]
        let expected = ["access-key-id": "ENV", "secret-access-key": "e", "session-token": "t"].merging(shared) { $1 }
        #expect(try home.discover(EC2.self, [:], variables) == expected)
        let named = try home.discover(EC2.self, ["profile": "work"], variables)
        #expect(named["access-key-id"] == "WORK" && named["session-token"] == nil && named["region"] == "us-east-2")
        for name in ["sso", "none"] {
            #expect(await failure { try home.discover(EC2.self, ["profile": name]) }?.subject == "profile")
        }
        #expect(await failure { try Home([:]).discover(EC2.self) }?.subject == "access-key-id")
    }

    @Test func aProxysAuthorityIsNotStoredAndAnEmptyValueUnsets() throws {
        let home = try Home(Self.aws)
        #expect(try home.discover(EC2.self, [:], ["AWS_CA_BUNDLE": "~/ca.pem"])["ca-certificates"] == nil)
        #expect(try home.discover(EC2.self, ["ca-certificates": "~/ca.pem"])["ca-certificates"] != nil)
        #expect(try home.discover(EC2.self, ["profile": "work", "ca-certificates": ""])["ca-certificates"] == "")
    }

    @Test(arguments: encodings.indices)
    func cloudsYAMLIsJoinedWithSecureYAML(encoding: Int) throws {
        let home = try Home(Self.openStack, as: encodings[encoding])
        var expected = [
            "auth-url": "https://keystone.example:5000", "username": "ada", "password": "007", "project": "shop",
            "project-id": "0123", "user-domain": "Default", "project-domain-id": "other", "region": "One",
        ]
        #expect(try home.discover(OpenStack.self, [:], ["OS_CLOUD": "home"]) == expected)
        expected.merge(["region": "Two", "password": "p", "project": "other"]) { $1 }
        expected["project-id"] = nil
        #expect(
            try home.discover(OpenStack.self, ["project": "other"], ["OS_CLOUD": "twin", "OS_PASSWORD": "p"])
                == expected)
        #expect(try home.discover(OpenStack.self, ["cloud": "app"])["application-credential-secret"] == "s")
    }

    @Test func anOpenrcIsReadAndNoOtherKeystoneGetsItsPassword() async throws {
        let home = try Home(Self.openStack)
        let variables = [
            "OS_AUTH_URL": "https://c.example/v3\r", "OS_PASSWORD": " p \r", "OS_TENANT_NAME": "t", "OS_INSECURE": "1",
        ]
        let expected = ["auth-url": "https://c.example/v3", "password": " p ", "project": "t", "verify": "false"]
        #expect(try home.discover(OpenStack.self, [:], variables) == expected)
        #expect(
            await failure { try home.discover(OpenStack.self, ["auth-url": "https://d.example"], variables) }?.subject
                == "auth-url")
        for name in ["", "none", "sso"] {
            #expect(await failure { try home.discover(OpenStack.self, ["cloud": name]) }?.subject == "cloud")
        }
    }

    @Test(arguments: [Cloud.Kind.ec2, .openstack])
    func aNewKeyKeepsTheRangesUnlessTheyAreGiven(kind: Cloud.Kind) throws {
        let home = try Home(Self.aws.merging(Self.openStack) { $1 })
        let former = Cloud(name: "sky", kind: kind, settings: ["allow-from": "192.0.2.1", "routes-from": "192.0.2.2"])
        func ranges(after given: [String: String]) throws -> [String?] {
            let found = try Provisioners.discover(
                "sky", kind: kind, given: given, environment: ["HOME": home.path, "OS_CLOUD": "home"])
            let cloud = try Provisioners.replacing(
                former, by: found.cloud, credentials: found.credentials, isServer: true)
            return [cloud.settings["allow-from"], cloud.settings["routes-from"]]
        }
        #expect(try ranges(after: [:]) == ["192.0.2.1", "192.0.2.2"])
        #expect(try ranges(after: ["allow-from": "", "routes-from": "192.0.2.3"]) == [nil, "192.0.2.3"])
    }

    @Test func aBrokenFileIsNamedByItsLineWithoutItsText() async {
        let errors = [
            await failure { try AWSFile("[default]\nSECRET", path: "f") },
            await failure { try CloudsFile("clouds:\n  password: @SECRET", path: "f") },
        ]
        #expect(
            errors.allSatisfy { $0?.detail.contains("line 2") == true && $0?.description.contains("SECRET") == false })
    }
}

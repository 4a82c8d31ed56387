import Certificates
import Foundation
import HostPort
import LaunchModel
import LocalNode
import Testing
import Trust

@testable import Isolation

private func withFolder(_ body: (String) throws -> Void) throws {
    let path = "\(NSTemporaryDirectory())/gulp-isolation-\(UUID())"
    try makeDirectory(path, mode: 0o700)
    defer { try? removeIfPresent(path) }
    try body(path)
}

@Suite struct ConfinementTests {
    private func user(_ granted: Permissions, _ change: (inout ComponentSpecification) -> Void) -> Confinement.User {
        var component = ComponentSpecification(name: "web", command: "serve")
        change(&component)
        return Confinement(of: .run(component), granted: granted).user
    }

    @Test func aPermissionCountsOnlyWhereItIsAskedFor() {
        #expect(user(Permissions(Permission.fixed)) { _ in } == .assembly)
        #expect(user([.root]) { $0.user = "root" } == .named("root"))
        #expect(user([.user("www")]) { $0.user = "www" } == .named("www"))
        #expect(user([.user("www"), .containerEngine]) { $0.user = "root" } == .assembly)
        #expect(user([.root]) { $0.kind = .container } == .assembly)
    }

    @Test func aContainerOnTheNodesNetworkIsConfinedUnlessItMayReachTheMetadata() {
        func user(_ granted: Permissions, on network: ContainerSpecification.Network) -> Confinement.User {
            self.user(granted) {
                $0.kind = .container
                $0.container = ContainerSpecification(image: "web")
                $0.container?.network = network
            }
        }
        #expect(user([.containerEngine], on: .bridge) == .image)
        #expect(user([.containerEngine], on: .host) == .assembly)
        #expect(user([.containerEngine, .metadata], on: .host) == .image)
        #expect(user([.metadata], on: .host) == .assembly)
    }
}

@Suite struct AssemblyUsersTests {
    @Test func aNumberStaysAndIsNeverGivenAgain() throws {
        try withFolder { path in
            let data = try DataDirectory(path)
            let range: ClosedRange<UInt32> = 0x7000_0000...0x7000_0002
            let names = [("shop", "acme"), ("shop", "other"), ("blog", "acme")]
            func numbers() throws -> [UInt32] {
                try names.map { try AssemblyUsers(in: data, range: range).user(of: $0.0, organisation: $0.1).uid }
            }
            let first = try numbers()
            #expect(first.sorted() == Array(range))
            #expect(try numbers() == first)
            #expect(throws: AgentError.self) {
                try AssemblyUsers(in: data, range: range).user(of: "wiki", organisation: "acme")
            }
        }
    }

    @Test(arguments: ["{", #"{"numbers":{"acme/shop":0}}"#]) func aDamagedListGivesNoUser(text: String) throws {
        try withFolder { path in
            let data = try DataDirectory(path)
            try replaceFile("\(path)/users", Array(text.utf8))
            #expect(throws: AgentError.self) { try AssemblyUsers(in: data).user(of: "shop", organisation: "acme") }
        }
    }

    @Test func aUserNamespaceMustHaveTheWholeRange() {
        #expect(AssemblyUsers.isMapped(AssemblyUsers.usualRange, by: "         0          0 4294967295\n"))
        #expect(!AssemblyUsers.isMapped(AssemblyUsers.usualRange, by: "0 100000 65536\n"))
        #expect(AssemblyUsers.isMapped(AssemblyUsers.smallRange, by: "0 1000 1\n1 100000 65536\n"))
    }

    @Test(.enabled(if: geteuid() == 0, "another user takes root"))
    func aUserGetsFilesOfAllOwnersAndNothingThroughLinks() throws {
        try withFolder { path in
            let volume = "\(path)/volume"
            for folder in [volume, "\(volume)/postgres", "\(path)/elsewhere"] { try makeDirectory(folder, mode: 0o700) }
            for file in ["outside", "elsewhere/file", "volume/postgres/table", "volume/twin"] {
                try replaceFile("\(path)/\(file)", [])
            }
            try ComponentUser(uid: 4_711, gid: 4_711).takeOver("\(volume)/postgres")
            try #require(
                link("\(path)/outside", "\(volume)/hard") == 0 && link("\(volume)/twin", "\(volume)/other") == 0)
            try #require(symlink("\(path)/elsewhere", "\(volume)/soft") == 0)

            try ComponentUser(ofAssembly: "shop", number: 40_000).takeOver(volume)
            func owners(_ names: String...) -> Set<uid_t> {
                Set(
                    names.map { name in
                        var status = stat()
                        return lstat("\(path)/\(name)", &status) == 0 ? status.st_uid : .max
                    })
            }
            #expect(owners("volume", "volume/postgres", "volume/postgres/table", "volume/twin") == [40_000])
            #expect(owners("outside", "elsewhere", "elsewhere/file") == [0])
        }
    }
}

@Suite struct MetadataRulesTests {
    @Test func aNodeOnLoopbackClosesOnlyTheAddressesThatItIsGiven() {
        for host in ["127.0.0.1", "127.0.0.9", "::1", "localhost"] {
            #expect(MetadataRules.addresses(named: nil, onNodeAt: host).isEmpty)
            #expect(MetadataRules.addresses(named: ["192.0.2.1"], onNodeAt: host) == ["192.0.2.1"])
        }
        #expect(MetadataRules.addresses(named: nil, onNodeAt: "10.0.0.1") == HostAddresses.ofCloudMetadata.sorted())
        #expect(MetadataRules.addresses(named: [], onNodeAt: "10.0.0.1").isEmpty)
    }

    @Test func withoutAddressesTheTableIsDeleted() {
        let rules = MetadataRules(table: "gulp_x", addresses: [], users: [5], filtersForwarding: true)
        #expect(rules.script == "table inet gulp_x\ndelete table inet gulp_x\n")
    }
}

@Suite struct InstanceIdentityTests {
    @Test func aCertificateIsRenewedAfterAThirdOfItsLifeAndWhenAnotherAuthoritySigns() throws {
        try withFolder { path in
            let now = Date()
            let (old, next) = (try Authority(at: now), try Authority(at: now))
            let trust = try MachineTrust.found(
                in: TrustDirectory(dataDirectory: path), name: "n1", hosts: [], keyring: Keyring(authority: old),
                founding: nil)
            var identity = try InstanceIdentity(instance: "shop.web.0", assignment: 7, trust: trust)
            #expect(RunToken(text: identity.token)?.isSigned(by: trust.key.publicKey) == true)
            #expect(identity.isDue(trusted: [old.certificate], at: now))
            identity.certificate = try old.issue(
                for: identity.key.publicKey, identity: .machine(trust.machine), hosts: [], lifetime: 3_000, at: now)

            func judged(_ trusted: [Authority], after seconds: TimeInterval = 0) -> [Bool] {
                let (all, time) = (trusted.map(\.certificate), now + seconds)
                return [identity.isUsable(trusted: all, at: time), identity.isDue(trusted: all, at: time)]
            }
            #expect(judged([old, next]) == [true, false])
            #expect(judged([next, old]) == [true, true])
            #expect(judged([next]) == [false, true])
            #expect(judged([old], after: 1_100) == [true, true])
            #expect(judged([old], after: 3_100) == [false, true])
        }
    }
}

import Certificates
import MemberIdentity
import SeededRandom
import Testing

@testable import MemberProcess

@Suite struct SecureRosterTests {
    private let secret = SecretKey.random()
    private let token = "http://service:2379/token"

    private func founder(_ number: Int, key: String? = nil, voters: Int = 3, secret: SecretKey? = nil, size: Int = 3)
        throws -> Founder
    {
        Founder(
            InitialCluster.Member(name: "vm\(number)", peerURLs: try MemberURL.list("https://10.0.0.\(number):2380")),
            clientURLs: try MemberURL.list("https://10.0.0.\(number):2379,https://[fd00::\(number)]:2379"),
            keyID: key ?? "key\(number)", voters: voters, secret: secret ?? self.secret, token: token, size: size)
    }

    private func entry(_ founder: Founder) throws -> Listing.Entry {
        let registration = try #require(founder.registration(token: token))
        return Listing.Entry(id: registration.id, value: registration.value, createdIndex: 0)
    }

    private func roster(_ founders: [Founder], isAnnounced: Bool = false) throws -> SecureRoster {
        SecureRoster(entries: try founders.map(entry), isAnnounced: isAnnounced, secret: secret, token: token, size: 3)
    }

    @Test func onlyTheFirstOfACompleteListMakesTheAuthority() throws {
        let all = try (1...4).map { try founder($0) }
        let waiting = try roster(Array(all.prefix(2)))
        #expect(try all.map(waiting.step) == [.wait, .wait, .register, .register])
        #expect(try all.map(roster(all).step) == [.makeAuthority] + repeatElement(.askForAdmission, count: 3))
        #expect(try roster(all, isAnnounced: true).step(for: all[0]) == .askForAdmission)
    }

    @Test func anotherSecretAnotherSizeAndACopyTakeNoSeat() throws {
        let own = try founder(1)
        let found = try roster([founder(2, secret: .random()), founder(3, size: 1), own, own, own])
        #expect(found.founders == [own] && found.unproved == 2)
    }

    @Test func theFirstFoundersCapCounts() throws {
        let (first, second) = try (founder(1, voters: 1), founder(2))
        #expect(try roster([first, second]).founders == [first])
        #expect(try roster([second, first]).step(for: first) == .wait)
    }

    @Test func aFounderWithANewKeyAsksTheFirstUnlessItIsTheFirst() throws {
        let complete = try roster((1...3).map { try founder($0) })
        #expect(try complete.step(for: founder(2, key: "new")) == .askForAdmission)
        #expect(throws: DiscoveryError.self) { try complete.step(for: founder(1, key: "new")) }
    }

    @Test func noChangeOfARegistrationIsBelieved() throws {
        let own = try founder(1)
        let original = try entry(own)
        var random = SplitMix64(seed: 29)
        for _ in 0..<2000 {
            var bytes = Array(original.value.utf8)
            let place = Int.random(in: bytes.indices, using: &random)
            let inserted = Array("~=,:/[]013af ".utf8).shuffled(using: &random).prefix(
                .random(in: 0...2, using: &random))
            bytes.replaceSubrange(place...place, with: inserted)
            let changed = Listing.Entry(id: original.id, value: String(decoding: bytes, as: UTF8.self), createdIndex: 0)
            let found = SecureRoster(entries: [changed], isAnnounced: false, secret: secret, token: token, size: 3)
            #expect(found.founders.allSatisfy { $0 == own })
        }
    }

    @Test func aSecureTokenIsAnOrdinaryOneThatDependsOnSecretAndSize() {
        let made = SecureToken.make(secret: secret, size: 3)
        #expect(DiscoveryProtocol.isToken(made[...]) && SecureToken.find(in: "http://a:1/b/\(made)/?c") == made)
        #expect(
            made != SecureToken.make(secret: secret, size: 5) && made != SecureToken.make(secret: .random(), size: 3))
        #expect(SecureToken.find(in: "http://a:1/" + String(repeating: "0", count: 32)) == nil)
    }
}

import HostPort
import SeededRandom
import Testing

struct HostPortTests {
    @Test(arguments: ["a:0", "10.0.0.1:65535", "[::1]:80", "[fe80::1%eth0]:1"])
    func anAddressPrintsAsItWasWritten(text: String) {
        #expect(HostAndPort(text)?.description == text)
    }

    @Test(arguments: ["", "a", "a:", ":1", "::1:1", "[::1]", "[a]:1", "[]:1", "a:65536", "a:-1", "http://a:1", "a/b:1"])
    func otherFormsAreRefused(text: String) {
        #expect(HostAndPort(text) == nil)
    }

    @Test func aBracketedAddressNeedsNoPort() {
        let parts = HostAndPort.Parts("[::1]")
        #expect(parts.host == "::1" && parts.isBracketed && parts.portText == nil)
    }

    @Test func onlyLoopbackCountsAsLoopback() {
        for host in ["localhost", "127.1.2.3", "127.1", "::1", "0:0::1", "::ffff:127.0.0.1"] {
            #expect(HostAndPort.isLoopback(host), "\(host)")
        }
        for host in ["", "::", "0.0.0.0", "128.0.0.1", "127.0.0.1.example", "127.example", "127.0.0.1 x"] {
            #expect(!HostAndPort.isLoopback(host), "\(host)")
        }
    }

    @Test func aRangeHoldsItsAddressesAndNoNames() throws {
        let range = try #require(IPNetwork("10.1.0.0/16"))
        #expect(["10.1.255.1", "::ffff:10.1.0.1", "10.2.0.1", "a"].map(range.contains) == [true, true, false, false])
        #expect(IPNetwork("::/0")?.contains("2001:db8::1") == true)
        #expect(["10.0.0.0/33", "10.0.0.0/", "a/8", ""].allSatisfy { IPNetwork($0) == nil })
        #expect(!IPNetwork.isAddress("10.0.0.1\0 more") && IPNetwork("::1\0 more/64") == nil)
    }

    @Test func randomTextsAreSplitWithoutLoss() {
        var random = SplitMix64(seed: 1)
        let pieces = ["[", "]", ":", "::", "a", "1", "80", ".", "/", "é", " "]
        for _ in 0..<5_000 {
            let text = (0..<random.next(below: 7)).map { _ in pieces[random.next(below: pieces.count)] }.joined()
            let parts = HostAndPort.Parts(text)
            let host = parts.isBracketed ? "[\(parts.host)]" : parts.host
            let port = parts.portText.map { ":\($0)" } ?? ""
            #expect(host + port == text)
            if let address = HostAndPort(text) { #expect(HostAndPort(address.description) == address) }
        }
    }
}

import REST
import Testing

struct AddressTests {
    @Test func onlyLoopbackCountsAsLoopback() {
        let texts = ["127.1.2.3:1", "[::1]:0", "[::]:1", "127.0.0.1.example:1", ":1", "::1:1", "a:65536"]
        #expect(texts.map { ListenAddress($0)?.isLoopback } == [true, true, false, false, nil, nil, nil])
    }

    @Test(arguments: [("10.0.1.1", "10.0.1.1"), ("10.0.0.1", "192.0.2.2"), ("::ffff:10.0.0.1", "192.0.2.2")])
    func onlyTrustedProxiesNameTheClient(peer: String, client: String) throws {
        let proxies = [try #require(Network("10.0.0.0/24"))]
        #expect(Network.client(peer: peer, forwardedFor: "192.0.2.1, 192.0.2.2, 10.0.0.9", proxies: proxies) == client)
    }

    @Test(arguments: [
        ("192.0.2.2:51234", "192.0.2.2"), ("[2001:db8::1]:443", "2001:db8::1"), ("[2001:db8::1]", "2001:db8::1"),
        ("2001:db8::1:443", "2001:db8::1:443"), ("192.0.2.2:1, 10.0.0.9:2", "192.0.2.2"), ("192.0.2.2:x", "10.0.0.1"),
        ("example.org:80", "10.0.0.1"), (":", "10.0.0.1"), ("[]", "10.0.0.1"),
    ])
    func aForwardedAddressMayCarryAPort(header: String, client: String) throws {
        let proxies = [try #require(Network("10.0.0.0/24"))]
        #expect(Network.client(peer: "10.0.0.1", forwardedFor: header, proxies: proxies) == client)
    }
}

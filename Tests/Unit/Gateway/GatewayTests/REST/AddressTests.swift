import HostPort
import REST
import Testing

struct AddressTests {
    @Test(arguments: [("10.0.1.1", "10.0.1.1"), ("10.0.0.1", "192.0.2.2"), ("::ffff:10.0.0.1", "192.0.2.2")])
    func onlyTrustedProxiesNameTheClient(peer: String, client: String) throws {
        let proxies = [try #require(IPNetwork("10.0.0.0/24"))]
        #expect(ForwardedFor.client(peer: peer, header: "192.0.2.1, 192.0.2.2, 10.0.0.9", proxies: proxies) == client)
    }

    @Test(arguments: [
        ("192.0.2.2:51234", "192.0.2.2"), ("[2001:db8::1]:443", "2001:db8::1"), ("[2001:db8::1]", "2001:db8::1"),
        ("2001:db8::1:443", "2001:db8::1:443"), ("192.0.2.2:1, 10.0.0.9:2", "192.0.2.2"), ("192.0.2.2:x", "10.0.0.1"),
        ("example.org:80", "10.0.0.1"), (":", "10.0.0.1"), ("[]", "10.0.0.1"),
    ])
    func aForwardedAddressMayCarryAPort(header: String, client: String) throws {
        let proxies = [try #require(IPNetwork("10.0.0.0/24"))]
        #expect(ForwardedFor.client(peer: "10.0.0.1", header: header, proxies: proxies) == client)
    }
}

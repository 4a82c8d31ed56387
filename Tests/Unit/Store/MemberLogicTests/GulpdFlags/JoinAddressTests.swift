import Testing

@testable import GulpdFlags

struct JoinAddressTests {
    @Test(arguments: [
        ("10.0.0.1", "10.0.0.1:2380", "10.0.0.1:2379"),
        (" vm1.example.net ", "vm1.example.net:2380", "vm1.example.net:2379"),
        ("http://vm1:7/", "vm1:7", "vm1:7"), ("fd00::1", "[fd00::1]:2380", "[fd00::1]:2379"),
        ("[fd00::1]:7", "[fd00::1]:7", "[fd00::1]:7"),
    ])
    func anAddressIsTriedAsAPeerAndAsAServerOfClients(text: String, peer: String, client: String) throws {
        let address = try JoinAddress(text)
        #expect([address.peerURL.text, address.clientURL.text] == ["http://\(peer)", "http://\(client)"])
    }

    @Test(arguments: [
        ("vm1", false, "http"), ("vm1", true, "https"), ("http://vm1", true, "http"), ("https://vm1", false, "https"),
    ])
    func aWrittenSchemeWinsOverTheDefault(text: String, isSecure: Bool, scheme: String) throws {
        let address = try JoinAddress(text)
        #expect(address.text(of: address.peerURL, isSecureByDefault: isSecure) == "\(scheme)://vm1:2380")
    }

    @Test(arguments: ["", ":2380", "vm1:0", "vm1:port", "unix://vm1", "http://vm1:2379/token", "[::1"])
    func anythingElseIsRefusedByName(text: String) {
        let error = #expect(throws: ConfigurationError.self) { try JoinAddress(text) }
        #expect(error?.description.hasPrefix("--join: ") == true)
    }
}

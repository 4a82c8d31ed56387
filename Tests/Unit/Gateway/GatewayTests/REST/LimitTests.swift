import REST
import Testing

struct LimitTests {
    @Test(arguments: [
        ("192.0.2.1", "192.0.2.1"), ("::ffff:192.0.2.1", "192.0.2.1"), ("2001:DB8:0:7:a:b:c:d", "2001:db8:0:7::/64"),
        ("2001:db8::1", "2001:db8:0:0::/64"), ("fe80::1%eth0", "fe80:0:0:0::/64"), ("", ""),
    ])
    func anIPv6ClientCountsByItsNetwork(address: String, network: String) {
        #expect(ClientNetwork(address).name == network)
    }

    @Test func theNetworksOfASiteShareAPrefix() throws {
        let prefix = try #require(ClientNetwork("2001:db8:1:2::1").sitePrefix)
        #expect(
            ["2001:db8:1:ffff::", "2001:db8:10::"].map { ClientNetwork($0).name.hasPrefix(prefix) } == [true, false])
        #expect(ClientNetwork("192.0.2.1").sitePrefix == nil)
    }

    @Test func nobodyTakesTheUploadBudgetOfThoseWithMoreRights() {
        var budget = UploadBudget()
        func fill(_ sender: UploadBudget.Sender) -> Int {
            var mebibytes = 0
            while budget.add(1 << 20, to: sender) { mebibytes += 1 }
            budget.add(-(1 << 20), to: sender)
            return mebibytes
        }
        let strangers = (1...3).map { UploadBudget.Sender.stranger(ClientNetwork("192.0.2.\($0)")) }
        let viewers = (1...3).map { UploadBudget.Sender.person(holder: "\($0)", isAdmin: false, isOperator: false) }
        #expect(strangers.map(fill) == [80, 80, 0])
        #expect(viewers.map(fill) == [80, 48, 0])
        #expect(fill(.person(holder: "operator", isAdmin: false, isOperator: true)) == 80)
        #expect(fill(.person(holder: "admin", isAdmin: true, isOperator: true)) == 48)
    }
}

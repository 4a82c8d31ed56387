import HostPort
import Incidents
import LaunchModel
import SeededRandom
import Testing

@testable import Engine
@testable import Operations

@Suite struct ChannelTests {
    private func closed(for organisation: String?, port: Int = 80, open: String = "198.51.100.0/24") -> ClosedAddresses
    {
        let own = OwnPlaces(
            hosts: ["10.0.0.1", "vm9.internal"], claimedHosts: ["192.0.2.5", "10.0.0.2"], ports: [2379])
        return
            ClosedAddresses(
                for: .init("hook", of: organisation), port: port, besides: own, open: [open].compactMap(IPNetwork.init),
                interfaces: { ["172.17.0.1"] }, bridges: { ["10.88.0.1/16", "fd00:88::1/64"] },
                resolve: { _ in ["10.0.0.9"] })
    }

    @Test(arguments: [
        "169.254.169.254", "::ffff:169.254.169.254", "fd00:ec2::254", "100.100.100.200", "fe80::1%eth0", "0.0.0.0",
    ])
    func noChannelReachesAMetadataAddress(address: String) {
        #expect(closed(for: nil).contains(address) && closed(for: "red", open: "::/0").contains(address))
    }

    @Test(arguments: ["10.0.0.1", "10.0.0.9", "172.17.0.1", "127.0.0.2", "::1", "::ffff:10.0.0.1", "64:ff9b::a00:1"])
    func onlyTheAdminsReachTheClustersOwnMachines(address: String) {

        #expect(closed(for: "red").contains(address) && !closed(for: nil).contains(address))
        #expect(!closed(for: "red").contains("203.0.113.7"))
    }

    @Test func ourPortsAreClosedAtEveryAddressAndAWorkerClosesNoPublicReceiver() {
        #expect(
            closed(for: "red", port: 2379).contains("203.0.113.7")
                && closed(for: "red", port: 2379).contains("198.51.100.1"))
        #expect(closed(for: "red").contains("192.0.2.5") && !closed(for: "red", port: 443).contains("192.0.2.5"))
        #expect(!closed(for: "red", open: "10.0.0.1").contains("10.0.0.1"))
    }

    @Test(arguments: ["242.1.2.3", "::ffff:242.1.2.3", "10.88.3.4", "fd00:88::5", "10.0.0.2"], [80, 443, 587])
    func onlyTheAdminsReachNamesContainersAndPrivateWorkers(address: String, port: Int) {
        #expect(closed(for: "red", port: port).contains(address) && !closed(for: nil, port: port).contains(address))
        #expect(!closed(for: "red", port: port).contains("10.89.0.1"))
    }

    @Test func aBridgeWithTheMachinesCardIsNoNetworkOfContainers() {
        #expect(ContainerNetworks.isBridge("podman0", ports: []) && ContainerNetworks.isBridge("own", ports: ["veth1"]))
        #expect(!ContainerNetworks.isBridge("br0", ports: ["eth0", "veth1"]))
        #expect(!ContainerNetworks.isBridge("eth0", ports: []))
    }

    private func mail(_ url: String) -> ChannelOrder {
        var order = ChannelOrder(.mail, url: url)
        (order.from, order.to) = ("a@b.test", ["c@b.test"])
        return order
    }

    @Test(arguments: [
        ("mail.test", "smtp://mail.test:587"), ("mail.test:465", "smtps://mail.test:465"),
        (" SMTPS://mail.test/\n", "smtps://mail.test:465"),
        ("smtp://[2001:db8::1]:25", "smtp://[2001:db8::1]:25"),
    ])
    func aMailServerIsReadAsProvidersPrintIt(given: String, stored: String) throws {
        #expect(try mail(given).channel(at: .now).url == stored)
    }

    @Test func noOrderCrashesOrPutsALineEndIntoAHeader() {
        var random = SplitMix64(seed: 55)
        let pieces = [
            "smtp://", "https://", "a", "b.test", "@", ":", "465", "99999999999999999999", "/", "[", "]", "%0a", "\r\n",
            "\"", " ", "ü", ",",
        ]
        func text() -> String {
            (0..<Int.random(in: 0...5, using: &random)).compactMap { _ in pieces.randomElement(using: &random) }
                .joined()
        }
        var accepted = 0
        for round in 0..<5_000 {
            var order = round % 2 == 0 ? mail(text()) : ChannelOrder(.ntfy, url: "https://" + text())
            if round % 4 == 0 { order.to = ["a@" + text()] }
            if round % 3 == 0 { order.page = "https://" + text() }
            guard let channel = try? order.channel(at: .now) else { continue }
            accepted += 1
            let texts = [channel.url, channel.host, channel.page ?? ""] + (channel.mail?.to ?? [])
            #expect(texts.joined().utf8.allSatisfy { $0 > 0x20 && $0 != 0x22 }, "\(texts)")
        }
        #expect(accepted > 50)
    }
}

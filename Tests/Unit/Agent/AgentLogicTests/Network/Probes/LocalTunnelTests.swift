import Foundation
import Testing

@testable import Agent

@Suite struct LocalTunnelTests {
    @Test(arguments: [
        ("127.0.0.1", true), ("::1", true), ("10.0.0.5", true), ("10.88.0.0/16", true), ("10.0.0.0/24", false),
        ("198.51.100.7", false),
    ])
    func aTrustedProxyIsATunnelIfAllItsAddressesAreOnTheMachine(proxy: String, isTunnel: Bool) {
        let own = AddressSet(of: "10.0.0.5").union(AddressSet(of: "10.88.0.0/16"))
        #expect(LocalTunnel.isAmong(proxies: ["192.0.2.0/24", proxy], own: own) == isTunnel)
    }

    @Test func aTunnelsProgramCountsOnlyInTheMachinesOwnNetwork() throws {
        let (files, root) = (FileManager.default, NSTemporaryDirectory() + "processes-\(UUID().uuidString)")
        defer { try? files.removeItem(atPath: root) }
        func start(_ process: String, _ program: String, network: Int) throws {
            try files.createDirectory(atPath: "\(root)/\(process)/ns", withIntermediateDirectories: true)
            try (program + "\n").write(toFile: "\(root)/\(process)/comm", atomically: false, encoding: .utf8)
            try files.createSymbolicLink(atPath: "\(root)/\(process)/ns/net", withDestinationPath: "net:[\(network)]")
        }
        try start("self", "gulpd", network: 1)
        try start("10", "curl", network: 1)
        try start("11", "cloudflared", network: 2)
        #expect(!LocalTunnel.isRunning(in: root))
        try start("12", "cloudflared", network: 1)
        #expect(LocalTunnel.isRunning(in: root))
    }
}

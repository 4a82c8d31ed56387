import LaunchModel
import Testing

@testable import Containers

@Suite struct SpecialNetworkTests {
    private let lowPorts = "net.ipv4.ip_unprivileged_port_start"

    private func joined(_ files: NetworkFiles?) -> ContainerSettings {
        var owner = ContainerSettings(image: ImageName("vpn"))
        owner.hostname = "vpn-0"
        owner.hostConfig.sysctls = [lowPorts: "500"]
        var settings = ContainerSettings(image: ImageName("app"))
        settings.useBridge(macAddress: "02:00:00:00:00:01")
        settings.hostname = "app-0"
        settings.hostConfig.extraHosts = ["db:242.0.0.1"]
        settings.hostConfig.dns = ["127.0.0.11"]
        settings.addDockersDefaults(on: EngineTraits(isPodman: files != nil), isConfined: nil)
        settings.leaveBridge()
        settings.join(SpecialNetwork.Owner(id: "abc", path: "", settings: owner), files)
        return settings
    }

    @Test func dockerGetsTheOwnersIdAndNothingThatConflictsWithIt() {
        let settings = joined(nil)
        let host = settings.hostConfig
        #expect(host.networkMode == "container:abc" && host.mounts.isEmpty)
        #expect(settings.hostname == nil && settings.macAddress == nil && settings.networkingConfig == nil)
        #expect(host.extraHosts == nil && host.dns == nil && host.sysctls == nil)
    }

    @Test func podmanGetsTheOwnersNamespaceFilesAndName() {
        let settings = joined(NetworkFiles(namespace: "/run/netns/x", hosts: "/o/hosts", resolver: "/o/resolv.conf"))
        #expect(settings.hostConfig.networkMode == "ns:/run/netns/x" && settings.hostname == "vpn-0")
        #expect(settings.hostConfig.mounts.map(\.target) == ["/etc/hosts", "/etc/resolv.conf"])
        #expect(settings.hostConfig.sysctls?[lowPorts] == "500")
    }

    @Test(arguments: ["host", "bridge", "none", "component:vpn"])
    func onlyAContainerWithoutItsOwnBridgeHasOne(written: String) {
        var container = ContainerSpecification(image: "app")
        _ = container.setNetwork(written: written)
        let instance = InstanceID(assembly: "a", component: "app", index: 0)
        let network = SpecialNetwork(container, of: instance, runs: "/nonexistent")
        #expect((network == nil) == ["host", "bridge"].contains(written))
        #expect(network?.findOwner() == nil)
    }
}

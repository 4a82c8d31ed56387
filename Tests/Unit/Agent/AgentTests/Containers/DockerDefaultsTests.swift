import Digests
import Foundation
import LaunchModel
import Testing

@testable import Containers

@Suite struct DockerDefaultsTests {
    private func host(
        isPodman: Bool = true, isConfined: Bool? = nil, _ change: (inout ContainerSettings.Host) -> Void = { _ in }
    ) -> ContainerSettings.Host {
        var settings = ContainerSettings(image: ImageName("app"))
        settings.hostConfig.networkMode = "bridge"
        change(&settings.hostConfig)
        settings.addDockersDefaults(on: EngineTraits(isPodman: isPodman, highestGroup: 9), isConfined: isConfined)
        return settings.hostConfig
    }

    private func process(
        imageUser: String? = nil, imageVariables: Set<String> = [], isConfined: Bool? = nil,
        _ change: (inout ContainerSettings) -> Void = { _ in }
    ) -> ContainerSettings {
        var settings = ContainerSettings(image: ImageName("app"))
        change(&settings)
        settings.addDockersProcess(imageUser: imageUser, imageVariables: imageVariables, isConfined: isConfined)
        return settings
    }

    private func inFolder(_ body: (String) throws -> Void) throws {
        let folder = FileManager.default.temporaryDirectory.appendingPathComponent(UUID().uuidString).path
        defer { try? FileManager.default.removeItem(atPath: folder) }
        try body(folder)
    }

    @Test func podmanOpensLowPortsAndPingOnlyInAContainersOwnNetwork() {
        let ports = "net.ipv4.ip_unprivileged_port_start"
        #expect(host().sysctls == [ports: "0", "net.ipv4.ping_group_range": "0 9"])
        #expect(host { $0.sysctls = [ports: "500"] }.sysctls?[ports] == "500")
        #expect(host { $0.networkMode = "host" }.sysctls == nil && host(isPodman: false).sysctls == nil)
    }

    @Test func aSecureClusterGivesNoRawSocketsAndKeepsAConfinedContainersLimit() {
        #expect([nil, false, true].map { host(isConfined: $0).capAdd } == [["NET_RAW"], nil, nil])
        #expect(host { $0.capDrop = ["ALL"] }.capAdd == nil)
        #expect([nil, false, true].map { host(isConfined: $0).pidsLimit } == [-1, -1, nil])
        #expect(host { $0.pidsLimit = 5 }.pidsLimit == 5)
    }

    @Test func theRangeForPingEndsWhereTheMapOfGroupsDoes() {
        let maps = ["         0          0 4294967295\n", "0 100000 65536\n", "1 100000 65536\n0 1000 1\n", "", "0 x"]
        #expect(maps.map(EngineTraits.highestGroup) == [2_147_483_647, 65_535, 0, nil, nil])
    }

    @Test func anEngineSharesANamespaceIfAnyOfItsThreadsDoes() throws {
        try inFolder { process in
            for (thread, namespace) in [("", "net:[2]"), ("/task/7", "net:[2]"), ("/task/8", "net:[1]")] {
                try FileManager.default.createDirectory(
                    atPath: "\(process)\(thread)/ns", withIntermediateDirectories: true)
                #expect(symlink(namespace, "\(process)\(thread)/ns/net") == 0)
            }
            #expect(EngineProcess.hasThread(of: process, in: "net:[1]", kind: "net"))
            #expect(!EngineProcess.hasThread(of: process, in: "net:[3]", kind: "net"))
        }
    }

    @Test func aCheckIsReadOnlyFromTheConfigurationThatTheIdNames() throws {
        let text = #"{"config": {"Healthcheck": {"Test": ["CMD", "probe"], "Interval": 2000000000}}}"#
        let id = Digest.sha256(Array(text.utf8)).hexadecimal
        try inFolder { folder in
            func command(stored: String) throws -> [String]? {
                let name = "=" + Data("sha256:\(id)".utf8).base64EncodedString()
                try FileManager.default.createDirectory(atPath: "\(folder)/\(id)", withIntermediateDirectories: true)
                try Data(stored.utf8).write(to: URL(fileURLWithPath: "\(folder)/\(id)/\(name)"))
                guard case .found(let check) = ImageChecks.read(id: id, in: folder) else { return nil }
                return check?.command
            }
            let found = try [text, text + " "].map(command)
            #expect(found == [["probe"], nil])
        }
    }

    @Test func aVolumeBesideTheImagesDataIsWarnedOf() {
        var image = ImageSettings()
        image.env = ["DATA=/var/lib/db/18/files"]
        var component = ComponentSpecification(name: "db", command: "")
        component.volumes = [VolumeSpecification(name: "data", path: "/var/lib/db/data")]
        #expect(MisplacedVolumes.warnings(about: component, dataPaths: ["/var/lib/db"], image: image).count == 1)
        component.environment["DATA"] = "/var/lib/db/data/files"
        #expect(MisplacedVolumes.warnings(about: component, dataPaths: ["/var/lib/db"], image: image).isEmpty)
    }

    @Test func aLiveProcessHasNotEnded() {
        #expect(!Kernel.hasEnded(getpid()) && Kernel.hasEnded(.max))
    }

    @Test func onlyATerminalOrTheImageSetsTERM() {
        #expect(process().unsetEnv == ["TERM"])
        #expect(process { $0.tty = true }.unsetEnv == nil)
        #expect(process(imageVariables: ["TERM"]).unsetEnv == nil)
    }

    @Test func rootsGroupIsAddedOnlyIfNoUserIsNamed() {
        #expect(process(imageUser: "").hostConfig.groupAdd == ["0"])
        #expect(process { $0.hostConfig.groupAdd = ["42"] }.hostConfig.groupAdd == ["42", "0"])
        #expect(process(imageUser: "app").hostConfig.groupAdd == nil)
        #expect(process { $0.user = "70:70" }.hostConfig.groupAdd == nil)
    }

    @Test func onlyRootGetsDockersCapabilitiesAndASecureClusterAddsNoDevices() {
        let added = [nil, false, true].map { process(isConfined: $0).hostConfig.capAdd }
        #expect(added == [["AUDIT_WRITE", "MKNOD"], ["AUDIT_WRITE"], nil])
        #expect(process(imageUser: "app").hostConfig.capAdd == nil)
        #expect(process(imageUser: "app") { $0.user = "0:5" }.hostConfig.capAdd?.count == 2)
        #expect(process { $0.hostConfig.capDrop = ["MKNOD"] }.hostConfig.capAdd == ["AUDIT_WRITE"])
        #expect(process { $0.hostConfig.capDrop = ["ALL"] }.hostConfig.capAdd == nil)
    }

    @Test func podmansScratchFoldersAreClosedUnlessSomethingIsMountedThere() {
        func closed(tmpfs: [String: String]? = nil, volume: String = "/data", isReadOnly: Bool = true) -> [String] {
            var settings = ContainerSettings(image: ImageName("app"))
            settings.mount("/source", at: volume)
            settings.hostConfig.tmpfs = tmpfs
            settings.hostConfig.readonlyRootfs = isReadOnly
            settings.hostConfig.closeScratchFolders()
            return (settings.hostConfig.tmpfs ?? [:]).filter { $0.value == "ro" }.keys.sorted()
        }
        #expect(closed(volume: "/run/secrets/key") == ["/run", "/tmp", "/var/tmp"])
        #expect(closed(tmpfs: ["/tmp/": "", "/var/run": ""]) == ["/var/tmp"])
        #expect(closed(volume: "/var") == ["/run", "/tmp"])
        #expect(closed(isReadOnly: false).isEmpty)
    }

    @Test func aConfinedContainerCannotOutweighOthers() {
        #expect(host { $0.weigh(cpuShares: 4_096, isConfined: true) }.cpuShares == 1_024)
        #expect(host { $0.weigh(cpuShares: 512, isConfined: true) }.cpuShares == 512)
        #expect(host { $0.weigh(cpuShares: 4_096, isConfined: false) }.cpuShares == 4_096)
    }
}

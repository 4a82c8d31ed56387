import CloudModel
import Foundation
import LaunchModel
import SeededRandom
import Testing

@testable import Provisioners

private func request(_ name: String = "web-1", pool: String = "web") -> MachineRequest {
    let template = MachineTemplate(size: "2x4G", image: FakeHost.image)
    return MachineRequest(name: name, pool: pool, template: template, zone: nil, userData: "#cloud-config\n# a secret")
}

private func failure(_ call: () async throws -> some Any) async -> CloudError? {
    do { _ = try await call() } catch { return error as? CloudError }
    return nil
}

@Suite struct LibvirtTests {
    let host = FakeHost()

    @Test func aMachineIsMadeOnceListedAndDeletedWithItsVolumes() async throws {
        let driver = try host.driver(["network": "a'/><b"])
        #expect(try await driver.image(named: nil, forSize: "2x4G") == FakeHost.image)
        let pool = "<&'\" owner='theirs"
        let id = try await driver.create(request(pool: pool)).id
        let listed = CloudMachine(id: id, name: "web-1", pool: pool, state: .running, address: "192.168.122.7")
        #expect(try await driver.create(request(pool: pool)) == listed)
        #expect(try await driver.list() == [listed])
        #expect(try await driver.console(id: id) == "login:")
        let xml = try #require(await host.domains[id])
        #expect(xml.contains("network='a&apos;/&gt;&lt;b'") && xml.contains("'/images &amp; disks/web-1.ours.disk'"))
        let seed = Data(try #require(await host.volumes[id + ".seed"]))
        #expect(seed[32_808...].starts(with: "CIDATA ".utf8) && seed.range(of: Data("# a secret".utf8)) != nil)

        await host.virsh("destroy", "--domain", id)
        #expect(try await driver.create(request()).state == .stopped)
        #expect(await failure { try await driver.cleanUp() }?.kind == .busy)
        for _ in 1...2 { try await driver.delete(id: id) }
        #expect(try await driver.machine(id: id) == nil)
        #expect(await host.volumes.count == 2)
    }

    @Test(arguments: [FakeHost.Fault.refuse, .dieBefore, .dieAfter], [true, false])
    func aCreationThatFailsAtAnyStepLeaksNothing(fault: FakeHost.Fault, isRepeated: Bool) async throws {
        _ = try await host.driver().create(request())
        for step in 0..<(await host.calls) {
            let host = FakeHost()
            var driver = try host.driver()
            await host.plant(fault, after: step)
            let error = await failure { try await driver.create(request()) }
            await host.recover()
            if let error, error.kind != .noAnswer { #expect(await host.domains.isEmpty, "step \(step)") }
            if isRepeated {
                _ = try await driver.create(request())
                #expect(try await driver.list().map(\.state) == [.running], "step \(step)")
            }
            #expect(try await driver.list().allSatisfy { $0.state != .failed && $0.state != .stopped })
            driver.now = { Timestamp(milliseconds: .max) }
            for machine in try await driver.list() {
                #expect(machine.state == .running || machine.state == .failed, "step \(step)")
                try await driver.delete(id: machine.id)
            }
            #expect(await host.volumes.count == 2, "step \(step)")
        }
    }

    @Test func anInterruptedDeletionStaysListedUntilItsVolumesAreGone() async throws {
        let driver = try host.driver()
        for step in 0..<12 {
            let id = try await driver.create(request()).id
            await host.plant(.dieAfter, after: step)
            try? await driver.delete(id: id)
            await host.recover()
            for machine in try await driver.list() { try await driver.delete(id: machine.id) }
            #expect(await host.volumes.count == 2, "step \(step)")
        }
    }

    @Test func foreignDomainsAndVolumesAreNotTouched() async throws {
        let driver = try host.driver()
        let theirs = try await host.driver(owner: "theirs").create(request()).id
        let orphan = try await driver.create(request("orphan")).id
        for command in ["destroy", "undefine"] { await host.virsh(command, "--domain", orphan) }
        await host.virsh("define", input: "<domain><name>web-1.ours</name></domain>")
        await host.virsh("vol-create", input: "<volume><name>web-1.ours.disk</name></volume>")
        #expect(try await driver.list().isEmpty)
        for id in [theirs, "web-1.ours"] {
            #expect(await failure { try await driver.delete(id: id) }?.kind == .refused)
        }
        #expect(await failure { try await driver.create(request()) }?.kind == .refused)
        try await driver.delete(id: String(FakeHost.image.dropLast(6)))
        try await driver.cleanUp()
        #expect(await host.domains.count == 2)
        #expect(await host.volumes.count == 6)
    }

    @Test(arguments: [false, true]) func onlyAnArmMachineHasUEFI(isArm: Bool) async throws {
        if isArm { await host.useArm() }
        let driver = try host.driver(["accelerator": "qemu"])
        let id = try await driver.create(request()).id
        let xml = try #require(await host.domains[id])
        for part in ["firmware='efi'", "machine='virt'", "<cpu mode='maximum'/>"] {
            #expect(xml.contains(part) == isArm)
        }
        #expect(xml.contains("type='vga'") != isArm)
        try await driver.delete(id: id)
        #expect(await host.domains.isEmpty)
    }

    @Test func mistakesAreNamed() async throws {
        await host.disableKVM()
        #expect(try await host.driver(["accelerator": "qemu"]).check().account == "host")
        for name in ["pool", "network", "accelerator"] {
            #expect(await failure { try await host.driver([name: "other"]).check() }?.subject == name)
        }
        let driver = try host.driver()
        #expect(await failure { try await driver.check() }?.subject == "accelerator")
        #expect(await failure { try await driver.image(named: "other", forSize: "") }?.kind == .unknownImage)
        #expect(await failure { try await driver.create(request("a/b")) }?.kind == .refused)
        #expect(try driver.capacity(ofSize: "1x768M") == Resources(millicores: 1_000, memoryBytes: 768 << 20))
        for size in ["", "small", "0x1G", "2x4", "2xG", "1x99999999999999G", "1x1x1G"] {
            #expect(await failure { try driver.capacity(ofSize: size) }?.kind == .unknownSize)
        }
        await host.plant(.dieBefore, after: 0)
        #expect(await failure { try await driver.list() }?.kind == .unreachable)
    }

    @Test(arguments: [
        ("nocloud-amd64-20260101", false), ("genericcloud-arm64-20260101", false), ("ec2-amd64-20260101", false),
        ("genericcloud-amd64-daily-20230101", false), ("generic-amd64-20260101-2001", true),
        ("genericcloud-amd64", true), ("mine", true),
    ])
    func theDefaultImageIsTheNewestThatCanBoot(variant: String, isChosen: Bool) async throws {
        let name = "debian-12-\(variant).qcow2"
        await host.virsh("vol-create", input: "<volume><name>\(name)</name></volume>")
        #expect(try await host.driver().architecture(ofSize: "2x4G") == "amd64")
        #expect(try await host.driver().image(named: nil, forSize: "2x4G") == (isChosen ? name : FakeHost.image))
    }

    @Test func debian13ComesBeforeANewerImageOf12() {
        let names = [
            "debian-12-generic-amd64.qcow2", "debian-13-generic-amd64-20250101.qcow2", "debian-14-generic.qcow2",
        ]
        #expect(DefaultImage.choose(among: names, for: "amd64") == names[1])
    }

    @Test func aClusterNeedsAConnectionThatWorksInsideAGuest() async throws {
        func assess(_ uri: String, hasKey: Bool = false) async throws -> ClusterOutlook {
            var settings = ["uri": uri, "ssh-host-key": "ssh-ed25519 AAAA"]
            if hasKey { settings["ssh-key"] = "key" }
            let template = MachineTemplate(size: "2x4G", image: FakeHost.image)
            return try await host.driver(settings).assess(ClusterNeeds(template: template, machines: 3, zones: []))
        }
        for uri in ["qemu:///system", "qemu+unix:///session", "alias", "qemu+tcp://[::1]/system", "qemu://localhost/"] {
            let error = await failure { try await assess(uri) }
            #expect(error?.subject == "uri" && error?.advice?.contains("uri=qemu+ssh://") == true, "\(uri)")
        }
        #expect(await failure { try await assess("qemu+ssh://virt@127.0.0.1/system", hasKey: true) }?.subject == "uri")
        #expect(await failure { try await assess("qemu+ssh://virt@host.example/system") }?.subject == "ssh-key")
        #expect(try await assess("qemu+ssh://virt@host.example/system", hasKey: true).warnings.isEmpty)
        #expect(try await assess("qemu+tcp://host.example/system").warnings.isEmpty)
        #expect(try await assess("qemu://host.example/system").warnings.count == 1)
    }

    @Test func theURIIsFoundAsVirshFindsIt() throws {
        let variables = ["LIBVIRT_DEFAULT_URI": "test:///default"]
        #expect(try Libvirt.discover(given: [:], environment: variables).settings == ["uri": "test:///default"])
        let found = try Libvirt.discover(given: ["uri": "other", "ssh-key": "-----key"], environment: variables)
        #expect(found.settings == ["uri": "other"] && found.credentials.values == ["ssh-key": "-----key"])
    }

    @Test func anyTextSurvivesTheMetadataAndAnyMarkupIsRead() {
        var random = SplitMix64(seed: 1)
        let pieces = ["<", ">", "&", "amp;", "'", "\"", "=", " ", "<megam:machine ", " owner=", "é", "/"]
        for _ in 0..<300 {
            let text = (0..<12).compactMap { _ in pieces.randomElement(using: &random) }.joined()
            let mark = Mark(owner: "ours", pool: text, storage: text, created: Timestamp(milliseconds: 1))
            #expect(Mark(domain: mark.xml)?.xml == mark.xml)
            #expect(Mark(domain: text) == nil && BaseImage(volume: text) == nil)
        }
    }
}

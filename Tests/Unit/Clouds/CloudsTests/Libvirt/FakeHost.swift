import ChildProcess
import CloudModel
import Foundation

@testable import Provisioners

/// Answers as `virsh --quiet` of libvirt 9.0 does. Tests/Packages/test_libvirt.py runs the driver against the real one.
actor FakeHost {
    enum Fault { case refuse, dieBefore, dieAfter }

    var domains: [String: String] = [:]
    var active: Set<String> = []
    var autostarted: Set<String> = []
    var volumes: [String: [UInt8]] = ["debian-12-genericcloud-amd64-20240101.qcow2": [], FakeHost.image: []]
    var calls = 0
    private var fault: (call: Int, kind: Fault)?
    private var isAway = false
    private var hasKVM = true
    private var cpu = "x86_64"

    static let image = "debian-12-genericcloud-amd64-20250101.qcow2"

    nonisolated func driver(_ settings: [String: String] = [:], owner: String = "ours") throws -> LibvirtProvisioner {
        let credentials = CloudCredentials(settings.filter { $0.key == "ssh-key" })
        var virsh = try Virsh(settings: settings, credentials: credentials, environment: [:])
        virsh.launch = { await self.run($0) }
        return try LibvirtProvisioner(settings: settings, owner: CloudOwner(id: owner), virsh: virsh)
    }

    func plant(_ kind: Fault, after count: Int) { fault = (calls + count, kind) }

    func disableKVM() { hasKVM = false }

    func useArm() { cpu = "aarch64" }

    func recover() {
        fault = nil
        isAway = false
    }

    /// Runs a command as a person would.
    func virsh(_ arguments: String..., input: String = "") { _ = answer(arguments, Array(input.utf8)) }

    private func run(_ process: ChildProcess) -> ChildProcess.Outcome {
        let kind = fault?.call == calls ? fault?.kind : nil
        calls += 1
        let isCarriedOut = !isAway && (kind == nil || kind == .dieAfter)
        let output = isCarriedOut ? answer(Array(process.arguments.dropFirst(3)), process.input) : nil
        if kind == .dieBefore || kind == .dieAfter { isAway = true }
        guard let output, !isAway else { return .init(ending: .exited(1), errors: Array("error: no\n".utf8)) }
        return .init(ending: .exited(0), output: Array(output.utf8))
    }

    private func answer(_ words: [String], _ input: [UInt8]) -> String? {
        func option(_ name: String) -> String { words.drop { $0 != name }.dropFirst().first ?? "" }
        let xml = String(decoding: input, as: UTF8.self)
        let name = Markup(xml).from("name")?.text ?? ""
        let domain = option("--domain")
        let volume = option("--vol")
        if words.contains("--domain") && domains[domain] == nil { return nil }
        if words.contains("--vol") && volumes[volume] == nil { return nil }
        switch words[0] {
        case "uri", "pool-refresh": break
        case "hostname": return "host\n"
        case "domcapabilities": return hasKVM || option("--virttype") == "qemu" ? "<arch>\(cpu)</arch>" : nil
        case "pool-list", "net-list": return "default             \n"
        case "pool-dumpxml": return "<pool type='dir'>\n<target>\n<path>/images &amp; disks</path></target></pool>"
        case "list":
            let all = words.contains("--all") ? Set(domains.keys) : active
            return (words.contains("--autostart") ? autostarted : all).sorted().joined(separator: "\n") + "\n\n"
        case "define": return domains.updateValue(xml, forKey: name) == nil ? "" : nil
        case "dumpxml": return domains[domain]
        case "start":
            let hasDisks = volumes[domain + ".disk"] != nil && volumes[domain + ".seed"]?.isEmpty == false
            return hasDisks && active.insert(domain).inserted ? "" : nil
        case "autostart": autostarted.insert(domain)
        case "destroy": return active.remove(domain).map { _ in "" }
        case "undefine":
            if domains[domain]?.contains("firmware='efi'") == true, !words.contains("--nvram") { return nil }
            domains[domain] = nil
            autostarted.remove(domain)
        case "domifaddr": return " vnet0      52:54:00:6b:3c:58    ipv4         192.168.122.7/24\n"
        case "vol-list": return volumes.keys.map { " \($0)   /images & disks/\($0)\n" }.joined()
        case "vol-dumpxml":
            return "<capacity unit='bytes'>3000</capacity><target><path>/i</path><format type='qcow2'/></target>"
        case "vol-create": return volumes.updateValue([], forKey: name) == nil ? "" : nil
        case "vol-upload": volumes[volume] = input
        case "vol-download": return "login:"
        case "vol-delete": volumes[volume] = nil
        default: return nil
        }
        return ""
    }
}

import CloudModel
import Foundation
import LaunchRecords

/// The driver. The last step of a creation sets the domain's autostart, which thereby also marks it as complete.
struct LibvirtProvisioner: Provisioner {
    /// Debian's names for libvirt's.
    private static let architectures = [
        "x86_64": "amd64", "aarch64": "arm64", "ppc64le": "ppc64el", "riscv64": "riscv64", "s390x": "s390x",
    ]
    private static let consoleBytes: Int64 = 64 << 10
    /// An incomplete domain of this age counts as failed.
    private static let creationMilliseconds: Int64 = 300_000

    let habits = CloudTiming(listingDelaySeconds: 0, pollSeconds: 5, burst: 3, changesPerMinute: 30)
    var now: @Sendable () -> Timestamp = { .now }
    private let virsh: Virsh
    private let owner: String
    private let storage: String
    private let network: String
    private let accelerator: String

    init(settings: [String: String], owner: CloudOwner, virsh: Virsh) throws(CloudError) {
        self.virsh = virsh
        self.owner = owner.id
        storage = settings["pool"] ?? "default"
        network = settings["network"] ?? "default"
        accelerator = settings["accelerator"] ?? "kvm"
        guard ["kvm", "qemu"].contains(accelerator) else {
            throw CloudError(.setting, "accelerator", advice: "write kvm, or qemu for software emulation")
        }
    }

    func check() async throws(CloudError) -> CloudFacts {
        let host = try await virsh.names("hostname").joined()
        _ = try await folder()
        try await require(network, as: "network", listedBy: "net-list")
        do { _ = try await virsh.read("domcapabilities", "--virttype", accelerator) } catch {
            guard error.kind == .refused else { throw error }
            throw CloudError(
                .setting, "accelerator", detail: error.detail,
                advice: "install QEMU and enable KVM on the host, or emulate by --set accelerator=qemu")
        }
        return CloudFacts(account: host, zones: [], defaultSize: "2x4G")
    }

    func capacity(ofSize size: String) throws(CloudError) -> Resources {
        let numbers = size.dropLast().split(separator: "x", omittingEmptySubsequences: false).map { UInt16($0) ?? 0 }
        guard numbers.count == 2, !numbers.contains(0), size.last == "M" || size.last == "G" else {
            throw CloudError(.unknownSize, size, advice: "write cores and memory, as in 2x4G or 1x768M")
        }
        let memory = Int64(numbers[1]) << (size.last == "M" ? 20 : 30)
        return Resources(millicores: Int64(numbers[0]) * 1_000, memoryBytes: memory)
    }

    func architecture(ofSize size: String) async throws(CloudError) -> String? {
        let capabilities = Markup(try await virsh.read("domcapabilities", "--virttype", accelerator))
        return capabilities.from("arch").flatMap { Self.architectures[$0.text] }
    }

    func assess(_ needs: ClusterNeeds) async throws(CloudError) -> ClusterOutlook {
        var outlook = ClusterOutlook(zones: needs.zones)
        outlook.warnings = try virsh.checkForGuests()
        return outlook
    }

    func image(named name: String?, forSize size: String) async throws(CloudError) -> String {
        _ = try await folder()
        let volumes = try await volumes(in: storage)
        var chosen = name
        if chosen == nil { chosen = DefaultImage.choose(among: volumes, for: try await architecture(ofSize: size)) }
        let name = chosen ?? "debian-13-genericcloud-*.qcow2 for its CPU"
        _ = try await base(name, among: volumes)
        return name
    }

    func create(_ request: MachineRequest) async throws(CloudError) -> CloudMachine {
        let size = try capacity(ofSize: request.size)
        if let zone = request.zone { throw CloudError(.unknownZone, zone, advice: "libvirt has no zones; name none") }
        guard Self.isHostName(request.name) else { throw CloudError(.refused, detail: "the name is no host name") }
        let id = "\(request.name).\(owner)"
        let earlier = try await ownMark(id)
        if earlier != nil, try await completeDomains().contains(id), let machine = try await machine(id: id) {
            return machine
        }
        let folder = try await folder()
        let volumes = try await volumes(in: storage)
        let base = try await base(request.image, among: volumes)
        let seed = try seedImage(of: request)
        let isArm = try await architecture(ofSize: request.size) == "arm64"
        do throws(CloudError) {
            if earlier == nil {
                let mark = Mark(owner: owner, pool: request.pool, storage: storage, created: now())
                let xml = Definitions.domain(
                    id, mark: mark, size: size, folder: folder, network: network, accelerator: accelerator,
                    isArm: isArm)
                try await virsh.change("define", "--file", "/dev/stdin", input: xml)
            }
            if try await !virsh.names("list", "--name").contains(id) {
                // An interrupted creation may have left a part of a volume.
                try await delete(volumes.filter { $0.hasPrefix(id + ".") }, in: storage)
                let diskBytes = max(request.diskBytes ?? MachineTemplate.standardDiskBytes, base.bytes)
                try await start(id, disk: Definitions.volume(id + ".disk", bytes: diskBytes, over: base), seed: seed)
            }
            try await virsh.change("autostart", "--domain", id)
        } catch {
            // Every error kind but `noAnswer` promises that nothing was created, so pass a refusal on only if the cleanup
            // succeeds.
            if error.kind == .refused, (try? await delete(id: id)) != nil { throw error }
            throw CloudError(.noAnswer, detail: error.detail, advice: error.advice)
        }
        return CloudMachine(id: id, name: request.name, pool: request.pool, state: .starting)
    }

    func list() async throws(CloudError) -> [CloudMachine] { try await machines { _ in true } }

    /// Any domain's name may look like ours. The list of each id then checks the marks.
    func owners() async throws(CloudError) -> [CloudOwner] {
        try await virsh.names("list", "--all", "--name").map { $0.split(separator: ".") }.filter { $0.count == 2 }
            .map { CloudOwner(id: String($0[1])) }
    }

    func machine(id: String) async throws(CloudError) -> CloudMachine? { try await machines { $0 == id }.first }

    func delete(id: String) async throws(CloudError) {
        let mark = try await ownMark(id)
        guard isOwnName(id) else { return }
        if try await virsh.names("list", "--name").contains(id) { try await virsh.change("destroy", "--domain", id) }
        // A domain that somebody has undefined by hand has left its volumes.
        let storage = mark?.storage ?? storage
        try await delete(volumes(in: storage).filter { $0.hasPrefix(id + ".") }, in: storage)
        guard mark != nil else { return }
        // libvirt refuses to undefine a machine with UEFI unless its variables go too.
        try await virsh.change("undefine", "--domain", id, "--managed-save", "--snapshots-metadata", "--nvram")
    }

    func console(id: String) async throws(CloudError) -> String {
        guard let mark = try await ownMark(id), try await volumes(in: mark.storage).contains(id + ".console") else {
            return ""
        }
        let volume = try await virsh.read("vol-dumpxml", "--pool", mark.storage, "--vol", id + ".console")
        let bytes = Markup(volume).from("capacity").flatMap { Int64($0.text) } ?? 0
        let offset = max(bytes, Self.consoleBytes) - Self.consoleBytes
        return try await virsh.read(
            "vol-download", "--pool", mark.storage, "--vol", id + ".console", "--file", "/dev/stdout", "--offset",
            String(offset))
    }

    func cleanUp() async throws(CloudError) {
        if let machine = try await list().first {
            throw CloudError(.busy, "the storage pool", detail: "the machine \(machine.name) is left")
        }
        let domains = try await virsh.names("list", "--all", "--name")
        let orphans = try await volumes(in: storage).filter { volume in
            let parts = volume.split(separator: ".")
            let id = parts.prefix(2).joined(separator: ".")
            return parts.count > 2 && ["disk", "seed", "console"].contains(parts[2]) && isOwnName(id)
                && !domains.contains(id)
        }
        try await delete(orphans, in: storage)
    }

    // MARK: Domains

    private static func isHostName(_ name: some StringProtocol) -> Bool {
        (1...63).contains(name.count) && name.first != "-"
            && name.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || $0 == "-") }
    }

    private func isOwnName(_ id: String) -> Bool {
        id.hasSuffix("." + owner) && Self.isHostName(id.dropLast(owner.count + 1))
    }

    private func completeDomains() async throws(CloudError) -> [String] {
        try await virsh.names("list", "--all", "--autostart", "--name")
    }

    /// Returns nil if there is no such domain, and throws if it is foreign.
    private func ownMark(_ id: String) async throws(CloudError) -> Mark? {
        guard try await virsh.names("list", "--all", "--name").contains(id) else { return nil }
        guard let mark = Mark(domain: try await virsh.read("dumpxml", "--domain", id)), mark.owner == owner,
            isOwnName(id)
        else { throw CloudError(.refused, id, detail: "the domain is not this cluster's", advice: "check its name") }
        return mark
    }

    private func machines(where isWanted: (String) -> Bool) async throws(CloudError) -> [CloudMachine] {
        let ids = try await virsh.names("list", "--all", "--name").filter { isOwnName($0) && isWanted($0) }
        if ids.isEmpty { return [] }
        // In this order, a creation that ends between the two calls does not look like a stopped machine.
        let complete = try await completeDomains()
        let active = try await virsh.names("list", "--name")
        var machines: [CloudMachine] = []
        for id in ids {
            let xml: String
            do { xml = try await virsh.read("dumpxml", "--domain", id) } catch {
                if try await virsh.names("list", "--all", "--name").contains(id) { throw error }
                continue
            }
            guard let mark = Mark(domain: xml), mark.owner == owner else { continue }
            let name = String(id.dropLast(owner.count + 1))
            var machine = CloudMachine(id: id, name: name, pool: mark.pool, state: .starting)
            if active.contains(id) {
                machine.address = await address(of: id)
                machine.state = .running
            } else if complete.contains(id) {
                machine.state = .stopped
            } else if mark.created.milliseconds < now().milliseconds - Self.creationMilliseconds {
                machine.state = .failed
                machine.fault = CloudError(.noAnswer, detail: "the creation was interrupted")
            }
            machines.append(machine)
        }
        return machines
    }

    /// libvirt has no leases on a network that is bridged to another DHCP server.
    private func address(of id: String) async -> String? {
        for source in ["lease", "arp"] {
            let table = try? await virsh.read("domifaddr", "--domain", id, "--source", source)
            let address = table?.split(whereSeparator: \.isWhitespace).drop { $0 != "ipv4" }.dropFirst().first
            if let address { return String(address.prefix { $0 != "/" }) }
        }
        return nil
    }

    private func start(_ id: String, disk: [UInt8], seed: [UInt8]) async throws(CloudError) {
        let seedVolume = Definitions.volume(id + ".seed", bytes: Int64(seed.count))
        for xml in [disk, seedVolume, Definitions.volume(id + ".console", bytes: 0)] {
            try await virsh.change("vol-create", "--pool", storage, "--file", "/dev/stdin", input: xml)
        }
        try await virsh.change(
            "vol-upload", "--pool", storage, "--vol", id + ".seed", "--file", "/dev/stdin", input: seed)
        try await virsh.change("start", "--domain", id)
    }

    // MARK: Storage

    private func require(_ name: String, as setting: String, listedBy listing: String) async throws(CloudError) {
        let active = try await virsh.names(listing, "--name")
        if active.contains(name) { return }
        let others =
            active.isEmpty ? "" : ", or choose among \(active.joined(separator: ", ")) by --set \(setting)=NAME"
        throw CloudError(
            .setting, setting, detail: "the host has no active \(setting) \(name)", advice: "start it by virsh" + others
        )
    }

    /// Returns the storage pool's directory on the host.
    private func folder() async throws(CloudError) -> String {
        try await require(storage, as: "pool", listedBy: "pool-list")
        let pool = Markup(try await virsh.read("pool-dumpxml", "--pool", storage))
        guard ["dir", "fs", "netfs"].contains(pool.from("pool")?.attribute("type")),
            let path = pool.from("target")?.from("path")?.text
        else {
            throw CloudError(.setting, "pool", detail: "it holds no files", advice: "choose a pool of the type dir")
        }
        return path
    }

    private func volumes(in storage: String) async throws(CloudError) -> [String] {
        // libvirt notices a copied image or a rotated log only after a refresh. It refuses to refresh while another volume
        // is being created, so a failure is ignored.
        _ = try? await virsh.read("pool-refresh", "--pool", storage)
        let rows = try await virsh.names("vol-list", "--pool", storage)
        return rows.map { $0.prefix { $0 != "/" }.trimmingCharacters(in: .whitespaces) }
    }

    private func base(_ name: String, among volumes: [String]) async throws(CloudError) -> BaseImage {
        guard volumes.contains(name),
            let image = BaseImage(volume: try await virsh.read("vol-dumpxml", "--pool", storage, "--vol", name))
        else {
            throw CloudError(
                .unknownImage, name,
                advice: "put a Debian 12 or 13 image with cloud-init, as qcow2 or raw, into the storage pool \(storage)"
            )
        }
        return image
    }

    private func delete(_ volumes: [String], in storage: String) async throws(CloudError) {
        for volume in volumes { try await virsh.change("vol-delete", "--pool", storage, "--vol", volume) }
    }
}

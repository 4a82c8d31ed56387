import AgentCore
import CGuard
import ComponentFiles
import Glibc
import Isolation
import LaunchModel
import LocalNode

/// Puts a `NameState` into the kernel, the runs' hosts files and the agent's directory. All methods block.
struct NameInstaller: Sendable {
    let context: NodeContext
    let locate: NodeNames.Locator
    /// The state on the disk, and the script in the kernel.
    private(set) var saved: NameState
    private var script: String?
    /// The script for the bridges; nil while the kernel may have any.
    private var bridgeScript: String?
    /// The reason why the kernel lacks that script's rules.
    private(set) var bridgeProblem: String?
    /// The plan whose rules the kernel has.
    private(set) var overlay: OverlayPlan?
    /// Whether a container of the last installation had not started yet.
    private(set) var awaitsContainer = false
    /// The first processes of the containers that can reach their own names.
    private var hairpinned: Set<Int32> = []

    var formerPrimaries = FormerPrimaries()

    private static let largestHostsFile = 4 << 20

    private var statePath: String { "\(context.data.path)/names" }
    private var table: String { "gulp_names_\(context.data.identity)" }

    init(_ context: NodeContext, locate: @escaping NodeNames.Locator) {
        self.context = context
        self.locate = locate
        saved =
            (try? readSmallFile("\(context.data.path)/names", limitBytes: 64 << 20))
            .flatMap { try? NameState(json: $0) } ?? NameState()
    }

    func hostsPath(of instance: InstanceID) -> String { "\(context.data.folder(of: instance))/hosts" }

    /// - Parameter again: also adds the route, which another program may have deleted.
    mutating func install(_ state: NameState, interface: OverlayPlan.Interface?, again: Bool) throws(AgentError) {
        guard !state.members.isEmpty else { return try remove() }
        var node = NameRules.Node(name: context.configuration.nodeName)
        node.localAddresses = Set(state.hosts.compactMap(state.address).filter(\.isLocal))
        node.closedAddresses = Set(context.configuration.closedAddresses.compactMap { IPAddress($0) })
        node.isOnLoopback = state.address(ofHost: context.configuration.advertiseHost)?.isLoopback == true
        var places: [InstanceID: ContainerPlace] = [:]
        awaitsContainer = false
        for (instance, member) in state.members where member.isContainer {
            switch RunKey(instance, directoryName: member.run).map(locate) {
            case .running(let place)?:
                places[instance] = place
                node.containers[instance] = place.address.flatMap { IPAddress($0) }
            case .notStarted?: awaitsContainer = true
            case .ended?, .refused?, nil: break
            }
        }
        // A container's call to its own name must leave the bridge where it came in, which Docker does not allow by itself.
        let onBridge = Set(places.values.filter { $0.address != nil }.compactMap(\.pid))
        hairpinned = onBridge.filter { [hairpinned] in hairpinned.contains($0) || cguard_enable_hairpin($0) == 0 }
        node.overlay = interface.flatMap { OverlayPlan(state, on: node, interface: $0) }
        let rules = NameRules(state, on: node)
        let wanted = rules.script(table: table)
        if again || wanted != script {
            guard cguard_route_to_loopback(UInt32(Naming.network) << 24, 0xFF00_0000) == 0 else {
                throw AgentError(cannot: "add a route to", Naming.range)
            }
        }
        if wanted != script { try context.tables.load(wanted, keepingAt: statePath) }
        script = wanted
        overlay = node.overlay
        loadForBridges(rules.bridgeScript(table: table))
        formerPrimaries.note(rules, among: Set(state.addresses.values), containers: onBridge)
        try writeHostsFiles(of: state, places)
        guard state != saved else { return }
        try replaceFile(statePath, state.json)
        saved = state
    }

    /// A kernel may lack the filter for bridges, which matters only to the assemblies that have rules for it.
    private mutating func loadForBridges(_ rules: String?) {
        let wanted = rules ?? NameRules.removal(of: table, family: "bridge")
        guard wanted != bridgeScript || bridgeProblem != nil else { return }
        (bridgeScript, bridgeProblem) = (wanted, nil)
        do { try context.tables.load(wanted, keepingAt: statePath + "-bridge") } catch {
            if rules != nil { bridgeProblem = error.description }
        }
    }

    /// The route stays, because another agent of the machine may need it. The records stay for a restart without the store.
    private mutating func remove() throws(AgentError) {
        awaitsContainer = false
        guard script != nil || !saved.members.isEmpty else { return }
        try context.tables.load(NameRules.removal(of: table), keepingAt: statePath)
        (script, overlay) = (nil, nil)
        loadForBridges(nil)
        saved.members = [:]
        try replaceFile(statePath, saved.json)
    }

    // MARK: Hosts files

    private func writeHostsFiles(of state: NameState, _ places: [InstanceID: ContainerPlace]) throws(AgentError) {
        let ofNode = try readSmallFile("/etc/hosts") ?? []
        for (first, members) in Dictionary(grouping: state.members, by: \.key.first) {
            let entries = state.entries(for: first.assembly, component: first.component)
            for (instance, member) in members where state.records[first.assembly] != nil {
                // A failure concerns one run alone, and the next installation tries again.
                if !member.isContainer {
                    rewrite(open(hostsPath(of: instance), O_RDWR | O_CLOEXEC)) { _ in
                        HostsFile.merge(entries, into: ofNode)
                    }
                } else if let pid = places[instance]?.pid {
                    let others = entries.map { entry in
                        HostsFile.Entry(address: entry.address, names: entry.names.filter { !member.isOwn($0) })
                    }
                    rewrite(openHostsFile(inContainer: pid)) { HostsFile.merge(others, into: $0) }
                }
            }
        }
    }

    /// Follows no link, because the container could point one at a file of the node.
    private func openHostsFile(inContainer pid: Int32) -> CInt {
        (try? ComponentFile("/proc/\(pid)/root", "etc/hosts"))?.open(forWriting: true) ?? -1
    }

    /// Changes an open file in place and closes it. A mounted file would not follow a rename.
    private func rewrite(_ file: CInt, _ change: ([UInt8]) -> [UInt8]) {
        guard file >= 0 else { return }
        defer { close(file) }
        var status = stat()
        guard fstat(file, &status) == 0, status.st_mode & S_IFMT == S_IFREG, status.st_size < Self.largestHostsFile,
            let old = readAll(file, limitBytes: Self.largestHostsFile)
        else { return }
        let new = change(old)
        // Empty lines cover the old end, so that a reader never finds a piece of it.
        let padded = new + repeatElement(UInt8(ascii: "\n"), count: max(0, old.count - new.count))
        if new != old, pwrite(file, padded, padded.count, 0) == padded.count { ftruncate(file, off_t(new.count)) }
    }
}

extension IPAddress {
    /// Looks a host name up; nil if it has no IPv4 address.
    init?(resolving host: String) {
        var hints = addrinfo()
        hints.ai_family = AF_INET
        var found: UnsafeMutablePointer<addrinfo>?
        guard getaddrinfo(host, nil, &hints, &found) == 0 else { return nil }
        defer { freeaddrinfo(found) }
        guard let address = found?.pointee.ai_addr else { return nil }
        self.init(
            bits: UInt32(bigEndian: UnsafeRawPointer(address).loadUnaligned(as: sockaddr_in.self).sin_addr.s_addr))
    }

    /// Whether the address is one of this machine's. The kernel then chooses it as the source for itself.
    fileprivate var isLocal: Bool {
        if isLoopback { return true }
        let probe = socket(AF_INET, CInt(SOCK_DGRAM.rawValue | SOCK_CLOEXEC.rawValue), 0)
        defer { close(probe) }
        var address = sockaddr_in()
        address.sin_family = sa_family_t(AF_INET)
        address.sin_port = UInt16(9).bigEndian
        address.sin_addr.s_addr = bits.bigEndian
        var size = socklen_t(MemoryLayout<sockaddr_in>.size)
        // Connecting a datagram socket sends nothing.
        let hasSource = withUnsafeMutableBytes(of: &address) { bytes in
            let pointer = bytes.baseAddress?.assumingMemoryBound(to: sockaddr.self)
            return connect(probe, pointer, size) == 0 && getsockname(probe, pointer, &size) == 0
        }
        return hasSource && address.sin_addr.s_addr == bits.bigEndian
    }
}

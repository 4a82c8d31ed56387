import AgentCore
import Dispatch
import Glibc
import LaunchModel
import LocalNode
import Waiting

/// Finds out which of the machine's listening ports are the cluster's, and which are its owner's.
///
/// A component on the node's network may listen at ports that its file does not declare, and a name may lead there.
struct ListenerSurvey {
    typealias ProcessFinder = @Sendable (RunKey) async -> RunProcesses?

    /// A listening socket that other machines could call.
    struct Socket: Sendable {
        var port: NetworkPort
        var listener: Listener
    }

    /// The packages run the engine, the gateway and the analytics as these users.
    private static let platformUsers = ["gulp", "megam-gateway", "megam-analytics"]

    private let findProcesses: ProcessFinder
    /// The runs among whose processes the known sockets were looked for.
    private var runs: [RunKey: RunProcesses] = [:]
    /// Whether each socket is the cluster's, by its inode.
    private var isClusters: [UInt64: Bool] = [:]
    /// The sockets of the last look; nil before the first.
    private var lastInodes: Set<UInt64>?

    init(findProcesses: @escaping ProcessFinder) { self.findProcesses = findProcesses }

    /// Reads the kernel's sockets. It looks into the processes of the runs only for a socket that it does not know yet.
    ///
    /// - Parameter live: the runs on the node's network.
    mutating func look(at live: [LiveRun]) async throws -> HostFacts.Listening {
        var present: [RunKey: RunProcesses] = [:]
        for run in live {
            // A container engine that hangs must not hold up the rules, so it is not asked.
            present[run.key] = run.kind == .container && run.pid > 1 ? .from(run.pid) : runs[run.key]
            if present[run.key] == nil, run.kind != .container { present[run.key] = await findProcesses(run.key) }
        }
        if present != runs { isClusters = [:] }
        runs = present
        let all: [Socket] = try await DispatchQueue.global().result { Self.readSockets() }
        // Clients open UDP sockets for a moment, and each would cause a search and new rules.
        let sockets: [Socket] = all.filter { !$0.port.isUDP || lastInodes?.contains($0.listener.inode) != false }
        lastInodes = Set(all.map(\.listener.inode))
        let (known, processes) = (isClusters, Array(runs.values))
        isClusters = try await DispatchQueue.global().result {
            Self.judge(sockets.map(\.listener), known: known, among: processes)
        }
        return Self.divide(sockets, isClusters: isClusters)
    }

    /// A port counts as the cluster's only if all its sockets do. Otherwise a component could open the owner's port by
    /// listening on the same number at another address.
    static func divide(_ sockets: [Socket], isClusters: [UInt64: Bool]) -> HostFacts.Listening {
        let owners = Set(sockets.filter { isClusters[$0.listener.inode] != true }.map(\.port))
        return HostFacts.Listening(ofCluster: Set(sockets.map(\.port)).subtracting(owners), ofOwner: owners)
    }

    private static func readSockets() -> [Socket] {
        let tcp: [Socket] = (Listener.all(on: nil) ?? []).map { Socket(port: NetworkPort($0.port), listener: $0) }
        let udp: [Socket] = Listener.allOfUDP().map { Socket(port: NetworkPort($0.port, isUDP: true), listener: $0) }
        return (tcp + udp).filter { !$0.listener.isOnLoopback }
    }

    /// A socket stays without a verdict if a process has ended during the search, so that the next look tries again.
    private static func judge(_ listeners: [Listener], known: [UInt64: Bool], among runs: [RunProcesses])
        -> [UInt64: Bool]
    {
        var verdicts: [UInt64: Bool] = [:]
        for listener in listeners { verdicts[listener.inode] = known[listener.inode] }
        let new: [Listener] = listeners.filter { known[$0.inode] == nil }
        guard !new.isEmpty else { return verdicts }
        let users: [uid_t] = platformUsers.compactMap(userID)
        let answers: [[RunProcesses.Owner]] = runs.map { $0.owners(of: new) }
        for (index, listener) in new.enumerated() {
            let owners: [RunProcesses.Owner] = answers.map { $0[index] }
            if users.contains(listener.user) || owners.contains(where: { $0 != .other && $0 != .unknown }) {
                verdicts[listener.inode] = true
            } else if !owners.contains(.unknown) {
                verdicts[listener.inode] = false
            }
        }
        return verdicts
    }

    private static func userID(_ name: String) -> uid_t? {
        var entry = passwd()
        var found: UnsafeMutablePointer<passwd>?
        var buffer = [CChar](repeating: 0, count: 4_096)
        return getpwnam_r(name, &entry, &buffer, 4_096, &found) == 0 && found != nil ? entry.pw_uid : nil
    }
}

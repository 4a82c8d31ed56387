import AgentCore
import Containers
import Dispatch
import HostPort
import Isolation
import LaunchModel
import LocalNode
import NIOCore
import Synchronization
import Waiting

/// Finds out whose program an ingress node or a check would reach at a port of one run, without calling it.
///
/// It goes by the socket's user, which a run can neither forge nor hide.
final class PortOwnership: Sendable {
    private let key: RunKey
    private let context: NodeContext
    private let isolation: Isolation
    private let runtime: any Runtime
    private let knownProcesses = Mutex<RunProcesses?>(nil)
    /// The last search of the run's descriptors, by port. A run with very many must not hold up each look at the others.
    private let searches = Mutex<[Int: (listeners: Set<Listener>, isOwn: Bool, at: ContinuousClock.Instant)]>([:])
    private let lastTenant: Mutex<Tenant?>

    /// Returns nil on a node whose components share one user, as in an open cluster.
    init?(_ key: RunKey, _ runtime: any Runtime, _ context: NodeContext, _ isolation: Isolation?) {
        guard let isolation, isolation.changesUsers else { return nil }
        self.key = key
        self.context = context
        self.isolation = isolation
        self.runtime = runtime
        lastTenant = Mutex(context.tenants[key.instance])
    }

    /// The instance's current tenant, or else the last known one. It is read each time because permissions change during a
    /// run, and remembered because a stopping run outlives its assignment.
    private var tenant: Tenant? {
        let present = context.tenants[key.instance]
        return lastTenant.withLock { last in
            last = present ?? last
            return last
        }
    }

    /// Whether it does not matter who listens.
    var allowsAnybody: Bool {
        guard let reach = tenant?.reach else { return false }
        return reach.allows(.machine) && reach.allows(.otherOrganisation)
    }

    /// The address at which calls to a node arrive; nil if a name or NAT hides it.
    static func arrival(at host: String) -> [UInt8]? {
        guard let address = try? SocketAddress(ipAddress: host == "localhost" ? "127.0.0.1" : host, port: 0),
            let text = address.ipAddress, text.hasPrefix("127.") || HostAddresses.ofThisMachine().contains(text)
        else { return nil }
        return address.bytes
    }

    /// Judges the address that a check is about to call; nil stands for the node's host name.
    func holder(of target: ProbeTarget, at address: SocketAddress?) async -> PortHolder {
        if allowsAnybody { return .own }
        let all = (try? await DispatchQueue.global().result { Listener.all(on: target.port) }) ?? []
        let host = context.configuration.advertiseHost
        let called = address?.ipAddress == host ? Self.arrival(at: host) : address?.bytes
        guard case .insideContainer = target.listener else { return await holder(at: called, among: all) }
        // Until the container runs, nothing shows that the engine has got the port.
        guard await hasContainer() else { return .nobody }
        // The engine holds the port only at the node's address. Another program may have that number on loopback.
        let published = Listener.reached(at: Self.arrival(at: host), among: all)
        return Set(Listener.reached(at: called, among: all)).isSubset(of: published) ? .own : .stranger
    }

    /// Judges the listeners of one port. Without an address, any of them may get the call.
    func holder(at address: [UInt8]?, among all: [Listener]) async -> PortHolder {
        if allowsAnybody { return .own }
        let listeners = address.map { Listener.accepting($0, among: all) } ?? all
        guard let first = listeners.first else { return .nobody }
        if address?.count == 4, first.address.count == 16, !PortClaims.isTakenForIPv4(first.port) { return .nobody }
        let tenant = self.tenant
        let doubtful = listeners.filter { listener in
            tenant?.reach.allows(isolation.destination(ofUser: listener.user, for: tenant?.organisation)) != true
        }
        if doubtful.isEmpty { return .own }
        return await holds(doubtful) ? .own : .stranger
    }

    private func processes() async -> RunProcesses? {
        if let known = knownProcesses.withLock({ $0 }) { return known }
        let found = await runtime.processes(of: key)
        knownProcesses.withLock { $0 = found }
        return found
    }

    /// Whether the run's container has started and not ended.
    ///
    /// The attendant's note also answers while the engine is down, but that of an early release lacks the answer.
    func hasContainer() async -> Bool {
        switch ContainerRuntime.locate(key, in: context.data) {
        case .running: return true
        case .ended, .refused: return false
        case .notStarted: return await processes() != nil
        }
    }

    /// Whether the run's own processes hold all these listeners. The socket's user alone may not show that: a run keeps its
    /// old user when the cluster is secured, and when its organisation loses a permission.
    private func holds(_ listeners: [Listener]) async -> Bool {
        guard let run = await processes(), let port = listeners.first?.port else { return false }
        if let last = searches.withLock({ $0[port] }), last.listeners == Set(listeners), .now - last.at < .seconds(30) {
            return last.isOwn
        }
        guard let owners = try? await DispatchQueue.global().result(of: { run.owners(of: listeners) }) else {
            return false
        }
        let isOwn = !owners.contains(.other) && !owners.contains(.unknown)
        searches.withLock { $0[port] = (Set(listeners), isOwn, .now) }
        return isOwn
    }
}

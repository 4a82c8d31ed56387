import AgentCore
import Dispatch
import LocalNode
import NIOCore
import Synchronization
import Waiting

/// Finds out whether a probe has reached the run itself, or another program that holds its port.
///
/// It objects only to what it can see. If the agent may not look into the run's processes, any listener counts
/// that ``PortOwnership`` has let the probe call.
final class ListenerCheck: Sendable {
    private let target: ProbeTarget
    private let ownership: PortOwnership?
    private let processes: @Sendable () async -> RunProcesses?
    /// The run's sockets that accepted the last probe. While they stay open, /proc is not searched again.
    private let confirmed = Mutex<(address: SocketAddress, sockets: [RunProcesses.OpenSocket])?>(nil)
    /// A container engine is asked only until it has answered.
    private let knownProcesses = Mutex<RunProcesses?>(nil)

    init(_ target: ProbeTarget, ownership: PortOwnership?, processes: @escaping @Sendable () async -> RunProcesses?) {
        self.target = target
        self.ownership = ownership
        self.processes = processes
    }

    /// Returns which program would accept a connection, before it is made. On a node without isolation any program counts as
    /// the run.
    func holder(at address: SocketAddress?) async -> PortHolder {
        await ownership?.holder(of: target, at: address) ?? .own
    }

    /// Returns why a connection to this address does not count, or nil if it does.
    func objection(to address: SocketAddress) async -> String? {
        if target.listener == .any { return nil }
        var run = knownProcesses.withLock { $0 }
        if run == nil { run = await processes() }
        guard let run else { return nil }
        knownProcesses.withLock { $0 = run }
        return try? await DispatchQueue.global().result { self.objection(to: address, run) }
    }

    private func objection(to address: SocketAddress, _ run: RunProcesses) -> String? {
        if case .insideContainer(let port) = target.listener {
            // The engine's proxy accepts connections even if nothing listens behind it.
            let isSilent = Listener.all(on: port, seenBy: run.root)?.isEmpty == true
            return isSilent ? "nothing listens on port \(port) inside the container" : nil
        }
        if let last = confirmed.withLock({ $0 }), last.address == address, last.sockets.allSatisfy(\.isStillOpen) {
            return nil
        }
        let listeners = Listener.accepting(address.bytes, among: Listener.all(on: target.port) ?? [])
        var own: [RunProcesses.OpenSocket] = []
        var foreign: Set<Listener> = []
        for (listener, owner) in zip(listeners, run.owners(of: listeners)) {
            if case .run(let socket) = owner { own.append(socket) }
            if owner == .other { foreign.insert(listener) }
        }
        // A socket that the run has closed during the search looks foreign, but is gone from the table by now.
        if !foreign.isEmpty, !foreign.isDisjoint(with: Listener.all(on: target.port) ?? []) {
            return PortHolder.complaint(about: target.port)
        }
        confirmed.withLock { $0 = own.isEmpty ? nil : (address, own) }
        return nil
    }
}

extension SocketAddress {
    /// The IP address in the form that ``Listener`` has.
    var bytes: [UInt8] {
        switch self {
        case .v4(let four): withUnsafeBytes(of: four.address.sin_addr) { Array($0) }
        case .v6(let six): withUnsafeBytes(of: six.address.sin6_addr) { Array($0) }
        case .unixDomainSocket: []
        }
    }
}

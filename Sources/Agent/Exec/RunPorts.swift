import AgentCore
import CGuard
import Foundation
import LaunchModel
import LocalNode
import NIOCore
import Waiting

/// Connects to a port of a run, and never to another program: the agent is root, and no isolation rule would stop it.
package struct RunPorts: Sendable {
    private let context: NodeContext
    private let processes: @Sendable (RunKey) async -> RunProcesses?

    package init(_ context: NodeContext, processes: @escaping @Sendable (RunKey) async -> RunProcesses?) {
        self.context = context
        self.processes = processes
    }

    /// Returns a connected socket.
    ///
    /// - Parameter port: a name, or the number under which the run's clients know it.
    func connect(to port: String, of instance: InstanceID, token: Int64) async throws -> CInt {
        let data = context.data
        guard let key = context.liveRuns.map(\.key).first(where: { $0.instance == instance && $0.token == token }),
            let record = try await blocking({ data.record(at: data.state(of: instance)) }),
            let run = await processes(key)
        else { throw AgentError("\(instance) is not running; see megam why \(instance.assembly)") }
        let declared = (record.assignment?.component.ports ?? []).filter { $0.isUDP != true }
        let named = declared.first { $0.name == port || $0.inside.map(String.init) == port }
        guard let number = named.flatMap({ record.ports?[$0.name] }) ?? Int(port) else {
            let names = declared.map(\.name).joined(separator: ", ")
            throw AgentError(
                "\(instance) has no port \(port); give a number\(names.isEmpty ? "" : ", or one of \(names)")")
        }
        let silence = AgentError("no program of \(instance) listens on port \(port)")
        if try await blocking({ Self.network(of: "\(run.root)") != Self.network(of: "self") }) {
            let inside = named?.inside ?? number
            let bound = try await blocking { Listener.all(on: inside, seenBy: run.root) ?? [] }
            // Linux takes the address of all zeros for loopback.
            let targets = bound.prefix(4).compactMap {
                try? SocketAddress(packedIPAddress: ByteBuffer(bytes: $0.address), port: inside)
            }
            guard let socket = try await Self.connect(to: targets, inNetworkOf: run.root) else { throw silence }
            return socket
        }
        // Try only loopback and the node's address. Any other address that the run has bound could be a name's virtual
        // address, which the packet filter redirects to another instance.
        for host in ["127.0.0.1", context.configuration.advertiseHost, "::1"] {
            guard let target = try? SocketAddress(ipAddress: host, port: number),
                try await Self.listens(run, at: target),
                let socket = try await Self.connect(to: [target], inNetworkOf: nil)
            else { continue }
            // Another program may have taken the port in between.
            if (try? await Self.listens(run, at: target)) == true { return socket }
            close(socket)
        }
        throw silence
    }

    private static func network(of process: String) -> String? {
        // If the agent may not read the process's namespace, assume the node's own network, for which the checks are
        // stricter.
        (try? FileManager.default.destinationOfSymbolicLink(atPath: "/proc/\(process)/ns/net"))
            ?? (try? FileManager.default.destinationOfSymbolicLink(atPath: "/proc/self/ns/net"))
    }

    private static func listens(_ run: RunProcesses, at target: SocketAddress) async throws -> Bool {
        let bytes: [UInt8] =
            switch target {
            case .v4(let own): withUnsafeBytes(of: own.address.sin_addr) { Array($0) }
            case .v6(let own): withUnsafeBytes(of: own.address.sin6_addr) { Array($0) }
            case .unixDomainSocket: []
            }
        return try await blocking {
            let listeners = Listener.accepting(bytes, among: Listener.all(on: target.port ?? 0) ?? [])
            let owners = run.owners(of: listeners)
            return !owners.isEmpty && !owners.contains(.other) && !owners.contains(.unknown)
        }
    }

    /// Returns nil if no target accepts. A thread that has entered a container's network cannot be used again, so this has its own.
    private static func connect(to targets: [SocketAddress], inNetworkOf pid: pid_t?) async throws -> CInt? {
        try await withCheckedThrowingContinuation { continuation in
            Thread.detachNewThread {
                if let pid, cguard_enter_network(pid) != 0 {
                    let reason = String(cString: strerror(errno))
                    return continuation.resume(
                        throwing: AgentError("it cannot enter the container's network (\(reason)); run gulpd as root"))
                }
                continuation.resume(returning: targets.reduce(nil) { $0 ?? Self.open($1) })
            }
        }
    }

    private static func open(_ target: SocketAddress) -> CInt? {
        let descriptor = socket(target.protocol.rawValue, Int32(SOCK_STREAM.rawValue | SOCK_CLOEXEC.rawValue), 0)
        var patience = timeval(tv_sec: 10, tv_usec: 0)
        setsockopt(descriptor, SOL_SOCKET, SO_SNDTIMEO, &patience, socklen_t(MemoryLayout<timeval>.size))
        if target.withSockAddr({ Glibc.connect(descriptor, $0, socklen_t($1)) }) == 0 { return descriptor }
        close(descriptor)
        return nil
    }
}

import CloudModel
import ClusterPlanning
import Glibc
import NIOCore
import NIOPosix

/// Tries the web ports of a cluster's servers from this computer, as a visitor would. It changes nothing.
package struct IngressCheck: Sendable {
    private let shell: SecureShell
    private let jump: String?
    /// How long an ingress node that has just been installed may take to listen.
    package var patienceSeconds = 0

    package init(shell: SecureShell, jump: String?) {
        self.shell = shell
        self.jump = jump
    }

    /// Returns an observation for each port of each server that DNS should name.
    ///
    /// Only a server with a closed port is asked by SSH, for the facts from which the cause follows.
    package func look(at servers: [Server]) async -> [WebPortObservation] {
        let ingressNodes = servers.filter { $0.hasJoined && $0.hasLeft != true }
        return await onEach(ingressNodes) { server throws(BuildProblem) in await look(at: server) }
            .flatMap { (try? $0.get()) ?? [] }
    }

    private func look(at server: Server) async -> [WebPortObservation] {
        let first = await Self.knock(at: server)
        guard first.contains(where: { $0.answer != .accepted }) else { return first }
        let target = ShellTarget(server: server.name, at: server.destination, jump: jump)
        let script = Script.describingPorts(awaiting: MachineRequest.webPorts, seconds: patienceSeconds)
        guard let answer = try? await RemoteShell(target, shell).run("list its ports", script.text) else {
            return first
        }
        var facts = ServerFacts(of: server.destination, answer: answer, asked: 0...0)
        facts.dialled = try? await shell.dialledAddress(of: target)
        // The ingress node may have begun to listen meanwhile.
        return await Self.knock(at: server).map { $0.explained(by: facts) }
    }

    private static func knock(at server: Server) async -> [WebPortObservation] {
        guard let address = server.publicAddress else { return [] }
        return await onEach(MachineRequest.webPorts) { port throws(BuildProblem) in
            WebPortObservation(
                server: server.name, address: address, port: port, answer: await knock(at: address, port: port))
        }.compactMap { try? $0.get() }
    }

    /// Opens a TCP connection to an IP address, without a proxy, and closes it again.
    package static func knock(at address: String, port: Int) async -> WebPortObservation.Answer {
        do {
            let channel = try await ClientBootstrap(group: MultiThreadedEventLoopGroup.singleton)
                .connectTimeout(.seconds(5)).connect(to: SocketAddress(ipAddress: address, port: port)).get()
            channel.close(promise: nil)
            return .accepted
        } catch let error as IOError {
            if [ENETUNREACH, EADDRNOTAVAIL, EAFNOSUPPORT].contains(error.errnoCode) { return .noRoute }
            return error.errnoCode == ETIMEDOUT ? .silent : .refused
        } catch {
            return .silent
        }
    }
}

import ArgumentParser
import Dispatch
import EtcdClient
import Foundation
import Logging
import NIOCore
import NIOPosix
import StandardLog
import Trust
import Waiting

/// # simulated-nodes: many workers of a secure cluster in one process
///
/// ```
///   SimulatedNode ── NodeLease, NodeWatch ──▶ BareProxy ── TLS with the node's own certificate ──▶ a voter
/// ```
///
/// Each node joins by the workers' URL, registers, and reports its assignments as running. It starts no process. All
/// nodes share one thread, and each needs one file descriptor, or three while it looks for a voter.
///
/// Twice a second the program prints a ``FleetStatus`` as a line of JSON. SIGUSR1 closes all connections at once.
/// bench/nodes.py drives it.
@main
struct SimulatedNodes: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "simulated-nodes", abstract: "Simulates workers of a secure cluster, for make bench-nodes.")

    @Option(help: "The client URLs of the voters, separated by commas.") var endpoints: String
    @Option(help: "A file with the URL of `gulpctl join-url worker`.") var urlFile: String
    @Option(help: "The folder for the nodes' keys and certificates.") var dataDir: String
    @Option(help: "The start of the nodes' names.") var prefix: String
    @Option(help: "The number of nodes.") var count: Int
    @Option(help: "The time to live of a node's lease, in seconds.") var lease: Int64 = 10

    func validate() throws {
        guard (1...100_000).contains(count) else { throw ValidationError("--count: write 1 to 100000") }
        guard (5...3_600).contains(lease) else { throw ValidationError("--lease: write 5 to 3600") }
    }

    func run() async throws {
        let url = try JoinURL(try String(contentsOfFile: urlFile, encoding: .utf8))
        let voters = endpoints.split(separator: ",").map(String.init)
        let logger = StandardLog.logger(label: "simulated-nodes", level: .error)
        let group = MultiThreadedEventLoopGroup(numberOfThreads: 1)
        let loop = group.next()
        let fleet = try await loop.submit { [lease] in
            NIOLoopBound(Fleet(voters: voters, leaseSeconds: lease, loop: loop, logger: logger), eventLoop: loop)
        }.get()
        loop.scheduleRepeatedTask(initialDelay: .zero, delay: .milliseconds(500)) { _ in fleet.value.printStatus() }

        signal(SIGUSR1, SIG_IGN)
        let drops = DispatchSource.makeSignalSource(signal: SIGUSR1, queue: .global())
        drops.setEventHandler { loop.execute { fleet.value.dropConnections() } }
        drops.resume()
        defer { drops.cancel() }

        // The answer to a join is signed, so the connection needs no verified server.
        var options = EtcdClientOptions()
        options.tls = EtcdTLS(verifiesServer: false)
        let authority = try EtcdClient(endpoints: voters.map { try EtcdEndpoint($0) }, options: options, group: group)
        // The next node joins when one has registered, so that the nodes come as fast as the voters take them.
        for number in 0..<count {
            let trust = try await join(as: "\(prefix)\(number)", by: url, at: authority)
            try await loop.submit { try fleet.value.add(trust) }.flatMap { $0 }.get()
        }
        await authority.close()
        await waitForCancellation()
    }

    private func join(as name: String, by url: JoinURL, at authority: EtcdClient) async throws -> MachineTrust {
        let directory = TrustDirectory(dataDirectory: "\(dataDir)/\(name)")
        return try await pollForValue(every: .milliseconds(500)) {
            do {
                return try await MachineTrust.join(
                    in: directory, name: name, hosts: [SimulatedNode.address], by: url, at: authority
                ).trust
            } catch let refusal as TrustRefusal where refusal.isTransient {
                return nil
            } catch let error as EtcdError where error.isOutage {
                return nil
            }
        }
    }
}

import ArgumentParser
import EtcdClient
import Foundation
import GatewayClient
import LocalCredentials
import Operations
import StoreFlags
import Synchronization
import Trust

/// A command that works on the store, directly or through a gateway.
protocol StoreCommand: ParsableCommand {
    var global: GlobalOptions { get }
    func run(in session: Session) async throws
}

/// The cluster, console and options of a running command.
struct Session: Sendable {
    let console: any Console
    let format: OutputFormat
    let timeout: Duration
    let destination: Destination
    let environment: [String: String]
    let losses = Losses()
    let cluster: any Cluster
    /// Whether the store was named by a loopback address.
    let isStoreLocal: Bool

    init(_ options: GlobalOptions, _ environment: [String: String], _ console: any Console) async throws {
        switch try Destination(options, environment) {
        case .gateway(let gateway):
            try options.requireNoStoreFlags()
            destination = .gateway(gateway)
            cluster = gateway.cluster { console.complain(printable($0)) }
            isStoreLocal = false
        case .store(let named):
            let store = try await Self.chooseStore(named, options, environment, console)
            destination = .store(endpoints: (store.isLocal ? nil : named) ?? store.endpoints.map(\.description))
            var clientOptions = EtcdClientOptions.followingMembers
            clientOptions.requestTimeout = options.timeout
            clientOptions.attemptTimeout = min(options.timeout, clientOptions.attemptTimeout)
            clientOptions.sealSecrets()
            store.access.apply(to: &clientOptions, endpoints: store.endpoints)
            do {
                let client = try EtcdClient(endpoints: store.endpoints, options: clientOptions)
                cluster = LaunchStore(client: client, caller: Self.caller) { console.complain("warning: \($0)") }
            } catch { throw CommandFailure(.usage, error.message) }
            isStoreLocal = store.endpoints.contains(where: \.isLoopback)
        }
        self.console = console
        self.environment = environment
        format = options.output
        timeout = options.timeout
    }

    /// Completes the flags with this machine's credentials.
    private static func chooseStore(
        _ named: [String]?, _ options: GlobalOptions, _ environment: [String: String], _ console: any Console
    ) async throws -> StoreChoice {
        let access = try options.store.access(environment: environment, prefix: "MEGAM_STORE_") {
            // Standard input may carry a secret or a message for the command.
            isatty(STDIN_FILENO) == 1 ? try? console.ask("Password", isSecret: true) : nil
        }
        do {
            let endpoints = try named?.map { try EtcdEndpoint($0) }
            return try await StoreSearch(for: .admin, endpoints: endpoints, access: access, environment: environment)
                .choose(within: options.timeout)
        } catch let error as EtcdError {
            throw CommandFailure(.usage, error.message)
        } catch let problem as CredentialsProblem {
            throw CommandFailure(.storeUnreachable, "\(problem); `megam login URL` uses a gateway instead")
        }
    }

    var gateway: GatewayClient? { if case .gateway(let gateway) = destination { gateway } else { nil } }
    /// nil if the commands go through a gateway.
    var directStore: LaunchStore? { cluster as? LaunchStore }

    /// Returns the gateway, for a command that the store alone cannot serve.
    func requireGateway() throws -> GatewayClient {
        if let gateway { return gateway }
        throw CommandFailure(
            .usage, "this needs a gateway; run megam login URL, and leave out --endpoints and MEGAM_ENDPOINTS")
    }

    /// Reads a line without echo, or from standard input.
    func secret(prompt: String) throws -> String { try console.ask(prompt, isSecret: true) }

    /// The person at the keyboard, as far as this machine knows. No name server is asked, because it may be slow.
    static var caller: String {
        var name = [CChar](repeating: 0, count: 256)
        gethostname(&name, name.count - 1)
        let host = String(decoding: name.prefix { $0 != 0 }.map { UInt8(truncatingIfNeeded: $0) }, as: UTF8.self)
        return "\(NSUserName())@\(host)"
    }

    /// Prints the progress of a change. A failed write does not stop the command, because its exit code must report the
    /// outcome of the change.
    func tell(_ words: () throws -> Void) {
        do { try words() } catch let failure as CommandFailure { losses.add(failure) } catch {}
    }

    /// Output that could not be written (to a full disk) while the command went on.
    final class Losses: Sendable {
        private let first = Mutex<CommandFailure?>(nil)

        fileprivate func add(_ failure: CommandFailure) { first.withLock { $0 = $0 ?? failure } }

        func check() throws {
            guard let failure = first.withLock({ $0 }) else { return }
            throw CommandFailure(failure.status, "it is done, but \(failure.text)")
        }
    }
}

import ArgumentParser
import CloudOperations
import LaunchModel
import Operations
import Waiting

extension NetworkSettings.Mode: ExpressibleByArgument {}

struct NetworkCommand: ParsableCommand {
    static let configuration = command(
        "network", "Show or switch the private network (WireGuard), and network isolation between organisations.",
        [Show.self, Private.self, IsolationCommand.self])

    struct Show: StoreCommand {
        static let configuration = command("show", "Show both, with their problems and what isolation blocks.")

        @OptionGroup var global: GlobalOptions

        func run(in session: Session) async throws {
            let status = try await session.network.network()
            try session.print(status) { status.text }
        }
    }

    struct Switch: ParsableArguments {
        @Argument(help: "A preview changes no traffic.") var mode: NetworkSettings.Mode
        @Flag(help: "Switch it on whatever the preview shows.") var force = false
        @Option(help: "How long to wait for the nodes (default: 1m).", transform: duration) var waitTimeout: Duration?

        /// Gives an order, and returns the first status that `isDone` accepts, or the last one in time.
        fileprivate func give(_ order: NetworkOrder, in session: Session, until isDone: (NetworkStatus) -> Bool)
            async throws -> NetworkStatus
        {
            let deadline = ContinuousClock.now + (waitTimeout ?? .seconds(60))
            var status = try await session.network.setNetwork(order)
            if isDone(status) { return status }
            try await poll(every: .seconds(1), atMost: deadline - .now, pausingFirst: true) {
                status = try await session.network.network()
                return isDone(status)
            }
            return status
        }
    }

    struct Private: StoreCommand {
        static let configuration = command(
            "private", "Send the traffic between nodes through WireGuard, and close their unpublished ports to others.")

        @OptionGroup var wish: Switch
        @OptionGroup var global: GlobalOptions

        func run(in session: Session) async throws {
            // A closed UDP port would cut all nodes from each other, so they first shake hands.
            if wish.mode == .on, !wish.force, try await session.network.network().privateNetwork != .on {
                session.console.complain("the nodes shake hands first, which takes up to a minute")
                _ = try await set(.preview, in: session)
            }
            let status = try await set(wish.mode, in: session)
            try session.print(status) { status.text }
        }

        private func set(_ mode: NetworkSettings.Mode, in session: Session) async throws -> NetworkStatus {
            try await wish.give(NetworkOrder(privateNetwork: mode, force: wish.force), in: session) { status in
                wish.force
                    || status.tunnelProblems.isEmpty && status.nodes.allSatisfy { $0.settings.privateNetwork == mode }
            }
        }
    }

    struct IsolationCommand: StoreCommand {
        static let configuration = command(
            "walls", "Network isolation: organisations reach each other only through routes. Begin with a preview.")

        @OptionGroup var wish: Switch
        @OptionGroup var global: GlobalOptions

        func run(in session: Session) async throws {
            let status = try await wish.give(NetworkOrder(walls: wish.mode, force: wish.force), in: session) { status in
                wish.force || status.nodes.allSatisfy { $0.settings.walls == wish.mode }
            }
            try session.print(status) { status.text }
        }
    }
}

extension NetworkStatus {
    fileprivate var text: String {
        var lines = ["private network  \(privateNetwork)", "walls            \(walls)"]
        let slow = nodes.filter { $0.isInUserSpace == true }.map(\.name)
        if !slow.isEmpty {
            lines.append("note             wireguard-go, which is slower than the kernel, runs on \(some(slow))")
        }
        lines += (tunnelProblems + wallProblems + (addressProblems ?? [])).map { "problem          \($0)" }
        lines += crossings.map { (walls == .on ? "cut              " : "would be cut     ") + $0.text }
        if walls == .preview, crossings.isEmpty { lines.append("would be cut     no new connection so far") }
        return lines.map { printable($0) + "\n" }.joined()
    }
}

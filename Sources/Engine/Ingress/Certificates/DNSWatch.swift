import Dispatch
import HostPort
import IngressPlanning

/// Looks the routes' host names up again and again. Nobody waits for the resolver: a caller gets the answers so far.
actor DNSWatch {
    /// Each look-up blocks a thread, for as long as `/etc/resolv.conf` allows.
    private static let mostAtOnce = 8
    private static let pauseWhileWrong = Duration.seconds(10)
    private static let pauseWhileRight = Duration.seconds(60)

    private var answers: [String: (addresses: [String]?, time: ContinuousClock.Instant)] = [:]
    private var running: Set<String> = []

    /// Begins the look-ups that are due, and returns where the names lead. A name without an answer is missing.
    ///
    /// - Parameter own: the IP addresses that count as the cluster's.
    func check(_ hosts: Set<String>, against own: [String]) -> [String: Situation.Pointing] {
        answers = answers.filter { hosts.contains($0.key) }
        let networks = own.compactMap { IPNetwork($0) }
        let found = answers.compactMapValues(\.addresses).mapValues { addresses -> Situation.Pointing in
            // One stray record is enough to send some clients, and the ACME service, to another server.
            let areOurs = addresses.allSatisfy { address in networks.contains { $0.contains(address) } }
            return addresses.isEmpty ? .nowhere : areOurs ? .here : .elsewhere
        }
        let now = ContinuousClock.now
        var due: [(time: ContinuousClock.Instant, host: String)] = []
        for host in hosts where !running.contains(host) && !IPNetwork.isAddress(host) {
            let pause = found[host] == .here ? Self.pauseWhileRight : Self.pauseWhileWrong
            let time = answers[host].map { $0.time + pause } ?? now - .seconds(86_400)
            if time <= now { due.append((time, host)) }
        }
        for (_, host) in due.sorted(by: <).prefix(Self.mostAtOnce - running.count) {
            running.insert(host)
            DispatchQueue(label: "dns").async {
                // A resolver refuses the star, so any other label stands in for it.
                let addresses = HostAddresses.resolve(host.replacing("*", with: "any-name"))
                Task { await self.record(addresses, of: host) }
            }
        }
        return found
    }

    private func record(_ addresses: [String]?, of host: String) {
        running.remove(host)
        answers[host] = (addresses, .now)
    }
}

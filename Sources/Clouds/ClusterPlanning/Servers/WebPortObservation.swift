import LaunchRecords

/// The result of one connection from the user's computer to a web port of a server.
package struct WebPortObservation: Record {
    package enum Answer: String, Codable, Sendable {
        case accepted, refused, silent
        /// This computer has no route to the address.
        case noRoute = "no-route"
    }

    /// Why a connection has failed, as far as it was observed.
    package enum Obstacle: Hashable, Sendable {
        case notListening
        /// This computer is not in a network from which visitors would come.
        case outOfReach
        /// A program listens, and this firewall filters the server's packets.
        case firewall(ServerFacts.Firewall)
        /// A program listens, and no firewall was found on the server.
        case onTheWay
        /// The server has not answered SSH either.
        case unknown
    }

    package var server: String
    package var address: String
    package var port: Int
    package var answer: Answer
    /// The server's own facts; nil if it was not asked, or has not answered.
    package private(set) var isListening: Bool?
    package private(set) var firewall: ServerFacts.Firewall?
    /// Whether this computer's SSH goes straight to the same address.
    package private(set) var isReachedBySSH: Bool?

    package init(server: String, address: String, port: Int, answer: Answer) {
        self.server = server
        self.address = address
        self.port = port
        self.answer = answer
    }

    /// Adds what the server says about itself.
    package func explained(by facts: ServerFacts) -> WebPortObservation {
        var observation = self
        observation.isListening = facts.program(atPort: "\(port)") != nil
        observation.firewall = facts.filter
        observation.isReachedBySSH = facts.dialled == address
        return observation
    }

    /// Nil if the connection was accepted.
    package var obstacle: Obstacle? {
        if answer == .accepted { return nil }
        if isListening == false { return .notListening }
        if answer == .noRoute || (ServerFacts.isPrivate(address) && isReachedBySSH == false) { return .outOfReach }
        if isListening == nil { return .unknown }
        return firewall.map(Obstacle.firewall) ?? .onTheWay
    }

    /// Returns a sentence with the cause and the fix for each server and obstacle.
    package static func warnings(about observations: [WebPortObservation]) -> [String] {
        var warnings: [String] = []
        for observation in observations {
            let alike = observations.filter { $0.server == observation.server && $0.obstacle == observation.obstacle }
            guard let obstacle = observation.obstacle, alike.first == observation else { continue }
            let ports = alike.map(\.port)
            let named = (ports.count == 1 ? "port " : "ports ") + ports.map(String.init).joined(separator: " and ")
            warnings.append(
                "\(observation.server): this computer cannot connect to \(observation.address) at TCP \(named); "
                    + advice(against: obstacle, ports: ports))
        }
        return warnings
    }

    private static func advice(against obstacle: Obstacle, ports: [Int]) -> String {
        switch obstacle {
        case .notListening: "nothing listens there, so read journalctl -u gulpd -u gulp-door on the server"
        case .outOfReach: "it is not in that address's network, so use a VPN or https_proxy"
        case .firewall(let firewall):
            "the server listens, and filters by \(firewall.rawValue): \(firewall.advice(toOpen: ports)). Your provider may have a firewall too"
        case .onTheWay:
            "the server listens, and no firewall was found on it, so open that in your provider's firewall, unless your own network blocks it"
        case .unknown: "SSH cannot ask the server why, so check that it runs"
        }
    }
}

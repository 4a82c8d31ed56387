/// The advice to open ports in a server's own firewall.
extension ServerFacts.Firewall {
    /// Returns the step for this program.
    func advice(toOpen ports: [Int], protocolName: String = "tcp") -> String {
        let list = ports.map(String.init).joined(separator: ",")
        let options = ports.map { "--add-port=\($0)/\(protocolName)" }.joined(separator: " ")
        return switch self {
        case .ufw: "run ufw allow \(list)/\(protocolName) there"
        case .firewalld: "run firewall-cmd --permanent \(options) and firewall-cmd --reload there"
        case .iptables: "put -p \(protocolName) -m multiport --dports \(list) -j ACCEPT into its chain INPUT"
        case .nftables: "put \(protocolName) dport { \(list) } accept into its input chain"
        }
    }

    /// Returns the steps for the two usual programs, for a caller that does not know the server's.
    package static func advice(toAdmit port: Int, protocolName: String = "tcp") -> String {
        let steps = [Self.ufw, .firewalld].map { firewall in
            "with \(firewall.rawValue), " + firewall.advice(toOpen: [port], protocolName: protocolName)
        }
        return "admit it in that firewall: " + steps.joined(separator: "; ")
    }
}

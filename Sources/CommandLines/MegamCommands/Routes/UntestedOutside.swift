import HostPort
import LaunchModel

extension Words {
    /// Returns the notice that no probe sees a provider's firewall; nil if the ingress nodes are only on loopback.
    static func untestedOutside(ofIngressAt addresses: [String]) -> String? {
        guard addresses.contains(where: { !HostAndPort.isLoopback($0) }) else { return nil }
        return "no probe comes from outside, so a provider's firewall opens no incident; "
            + "megam doctor tries the ports from this computer"
    }
}

extension Session {
    /// Prints that notice after a new address, which the user would otherwise assume to be reachable. A limited API key
    /// cannot list the ingress nodes.
    func noteUntestedOutside() async {
        guard let addresses = try? await routing.domain().addresses,
            let notice = Words.untestedOutside(ofIngressAt: addresses)
        else { return }
        inform("note: \(notice)")
    }
}

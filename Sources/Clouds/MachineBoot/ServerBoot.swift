import CloudModel
import LaunchModel

/// The boot script for a person's own server. Root runs it with `sh`, as often as it takes, and it installs the
/// packages of ``MachineBoot/standardFolder``.
package struct ServerBoot {
    /// The creator keeps its notes on a server here.
    package static let folder = "/var/lib/megam-server"
    /// Names the tools that were installed for the cluster, one on each line. All others are the owner's.
    package static let toolsFile = folder + "/tools"

    private var script: BootScript

    /// - Parameter address: the other servers reach it there.
    package init(name: String, address: String, isVoter: Bool, patienceSeconds: Int) {
        script = BootScript(ofServer: name, at: address, isVoter: isVoter, patienceSeconds: patienceSeconds)
    }

    /// Returns the script that founds or restores a cluster on this server.
    package func founding(_ founding: Founding) throws(CloudError) -> String { try script.founding(founding) }

    package func joining(by url: String) throws(CloudError) -> String {
        var script = script
        script.joinsGateways = script.mayVote
        return try script.joining(url)
    }
}

extension BootScript {
    /// A voter also has ingress and all services.
    init(ofServer name: String, at address: String, isVoter: Bool, patienceSeconds: Int) {
        self.init(
            name: name, labels: isVoter ? [NodeRecord.doorLabel: "true"] : [:],
            services: isVoter ? MachineTemplate.Service.allCases : [], patienceSeconds: patienceSeconds,
            mayVote: isVoter, serverAddress: address)
    }
}

import CloudModel
import Foundation
import HostPort
import LaunchModel

/// The places from which a machine fetches its packages.
enum PackageSources {
    /// It ends with a slash.
    case url(String)
    case engines([HostAndPort])
}

/// Gives the scripts of the folder `Files` their variables. They install the packages on a machine, and make it a node.
struct BootScript {
    /// On the console these begin the script's own lines, the warnings of gulp-setup, and its failures.
    static let marks = ["megam-boot: ", "megam-warning: ", "gulp-setup: "]

    var name: String
    var zone: String?
    /// Empty if the join URL has them.
    var labels: [String: String]
    var services: [MachineTemplate.Service]
    /// The script gives up waiting after this long.
    var patienceSeconds: Int
    var mayVote = false
    /// Whether its gateway serves the web UI through the ingress nodes, with the accounts from the store.
    var joinsGateways = false
    var cloud: Cloud.Kind?
    /// Set on a person's own server: the address at which the others reach it, or empty if gulp-join is to find that.
    /// Such a machine may have other work.
    var serverAddress: String?

    /// - Parameter cluster: a join URL, or the addresses of an open cluster's members.
    func joining(_ cluster: String, packages: [PackageFile], from sources: PackageSources) throws(CloudError) -> String
    {
        // An engine passes the packages on, also those of other architectures.
        let (urls, keeps) =
            switch sources {
            case .url(let url): ([url], "url")
            case .engines(let addresses): (addresses.map { "http://\($0)/" }, "all")
            }
        return try variables(packages: packages, urls: urls)
            + ShellFile.join.text(with: ["cluster": cluster, "keeps": services.contains(.engine) ? keeps : "nothing"])
    }

    /// Joins with the packages that are in the folder already.
    func joining(_ cluster: String) throws(CloudError) -> String {
        try variables() + ShellFile.join.text(with: ["cluster": cluster, "keeps": "installed"])
    }

    /// Founds or restores a cluster with the packages that are in the folder already.
    func founding(_ founding: Founding) throws(CloudError) -> String { try variables() + founding.script }

    /// Returns the lines that set the variables of boot.sh.
    ///
    /// - Parameter packages: empty for those in the folder.
    private func variables(packages: [PackageFile] = [], urls: [String] = []) throws(CloudError) -> String {
        try MachineBoot.check(labels: labels)
        let services = MachineTemplate.Service.allCases.filter(services.contains)
        // The size of user data is limited, so it carries the script only for packages that lack it.
        let needsSpare = packages.isEmpty || !packages.allSatisfy(\.hasSetupScript)
        return ShellFile.assignments([
            "folder": MachineBoot.standardFolder,
            "packages": PackageFile.packages(for: services).joined(separator: " "),
            "sums": packages.map { "\($0.sha256)  \($0.name)" }.joined(separator: "\n"),
            "sources": urls.joined(separator: " "),
            "setup_options": setupOptions.joined(separator: " "),
            "spare_setup": needsSpare ? Self.packedSetup : "",
            "patience": "\(patienceSeconds)",
            "name": name, "address": serverAddress ?? "", "zone": usableZone ?? "",
            "labels": labels.map { "\($0)=\($1)" }.sorted().joined(separator: ","),
            "units": services.map(\.unit).joined(separator: " "),
            "may_vote": "\(mayVote)", "joins_gateways": "\(joinsGateways)",
        ])
    }

    /// As plain text it would not fit into the user data.
    private static let packedSetup = ShellLine.pack(ShellFile.setup.text())

    private var setupOptions: [String] {
        let callsLibvirt = cloud == .libvirt && (services.contains(.engine) || services.contains(.gateway))
        var options: [String] = serverAddress == nil ? ["--dedicated"] : []
        if callsLibvirt { options.append("--libvirt") }
        if !mayVote { options.append("--worker") }
        return options
    }

    /// gulp-join refuses any other zone. The node then has it from its join URL, or not at all.
    private var usableZone: String? {
        guard let zone, zone.hasOnlyLettersDigits(and: "._-"), zone.first?.isPunctuation == false else { return nil }
        return zone
    }
}

extension MachineTemplate.Service {
    var debianPackage: String { self == .engine ? "megam" : unit }
    fileprivate var unit: String { self == .engine ? "megamd" : "megam-" + rawValue }
}

import ClusterPlanning
import LaunchModel
import MachineBoot

/// A shell script of this folder, with the values of its variables. Each file says what it does, and runs under `sh -e`.
struct Script {
    /// It has the ``ClusterRecord/serverMark``.
    private static let markFile = ServerBoot.folder + "/cluster"
    /// The place of the data that a person has kept at a cluster's destruction.
    static let keptFolder = "/var/lib/megam-kept"
    /// The folders with a cluster's data. A new server must have none, so that `destroy` deletes only what is the cluster's.
    private static let dataFolders =
        "/var/lib/gulpd /var/lib/megamd /var/lib/megam-gateway /var/lib/megam-analytics /var/backups/gulpd"

    let text: String

    private init(_ files: [UInt8]..., variables: KeyValuePairs<String, String> = [:]) {
        text =
            variables.map { "\($0.key)=\($0.value.quotedForShell)\n" }.joined()
            + files.map { String(decoding: $0, as: UTF8.self) }.joined()
    }

    // MARK: The connection

    static func becomingRoot(for reader: String) -> Script {
        Script(PackageResources.root_sh, variables: ["reader": reader])
    }

    static func session(running script: String, mark: String?) -> Script {
        Script(PackageResources.session_sh, variables: ["script": script, "mark": mark ?? "", "mark_file": markFile])
    }

    static func closingConnections(in folder: String) -> Script {
        Script(PackageResources.close_sh, variables: ["folder": folder])
    }

    // MARK: The checks

    static let describing = Script(
        PackageResources.describe_sh, PackageResources.ports_sh,
        variables: [
            "mark_file": markFile, "data_folders": dataFolders, "awaited": "",
            "patience": "0",
        ])

    static func describingPorts(awaiting ports: [Int], seconds: Int) -> Script {
        Script(PackageResources.ports_sh, variables: ["awaited": list(ports), "patience": "\(seconds)"])
    }

    static func listening(at ports: [Int], saying word: String) -> Script {
        Script(
            PackageResources.listen_sh,
            variables: ["ports": list(ports), "word": word, "udp_port": "\(NetworkSettings.port)"])
    }

    static func probing(_ lines: [String], afterFreeing addresses: [String]) -> Script {
        Script(
            PackageResources.probe_sh, variables: ["probes": lines.joined(separator: "\n"), "freed": list(addresses)])
    }

    static let collecting = Script(PackageResources.collect_sh)

    // MARK: The changes

    static func claiming(for record: ClusterRecord, isVoter: Bool) -> Script {
        Script(
            PackageResources.claim_sh,
            variables: [
                "mark": record.serverMark, "mark_file": markFile, "tools_file": ServerBoot.toolsFile,
                "is_voter": "\(isVoter)",
            ])
    }

    static func removing(_ record: ClusterRecord, deletingData: Bool) -> Script {
        Script(
            PackageResources.undo_sh, PackageResources.remove_sh,
            variables: [
                "mark": record.serverMark, "mark_file": markFile, "tools_file": ServerBoot.toolsFile,
                "packages_folder": MachineBoot.standardFolder, "data_folders": dataFolders,
                "deletes_data": "\(deletingData)",
                "kept": "\(keptFolder)/\(record.name)-\(record.created.milliseconds / 1_000)",
            ])
    }

    static func forgetting(_ node: Predecessor) -> Script {
        let host = node.address.contains(":") ? "[\(node.address)]" : node.address
        return Script(PackageResources.forget_sh, variables: ["name": node.name, "host": host])
    }

    static func finding(_ file: PackageSource.File) -> Script { Script(PackageResources.find_sh, about: file) }

    static func storing(_ file: PackageSource.File) -> Script { Script(PackageResources.store_sh, about: file) }

    private init(_ bytes: [UInt8], about file: PackageSource.File) {
        self.init(bytes, variables: ["folder": MachineBoot.standardFolder, "name": file.name, "sha256": file.sha256])
    }

    private static func list(_ words: [some CustomStringConvertible]) -> String {
        words.map(\.description).joined(separator: " ")
    }
}

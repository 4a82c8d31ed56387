/// The work of a cluster's first machine, beside its installation.
package struct Founding: Sendable {
    /// A backup of a whole cluster, as restic names it.
    package struct Backup: Sendable {
        var repository, snapshot, recoveryKey, accessKey, secretKey: String
        var region: String?

        package init(
            repository: String, snapshot: String, recoveryKey: String, accessKey: String, secretKey: String,
            region: String?
        ) {
            self.repository = repository
            self.snapshot = snapshot
            self.recoveryKey = recoveryKey
            self.accessKey = accessKey
            self.secretKey = secretKey
            self.region = region
        }
    }

    private let voters: Int
    /// Nil founds a new store.
    package var backup: Backup?
    /// Whether the script ends when the backup is in place, before gulpd starts.
    package var onlyFetches = false
    /// Lines for the gateway's file of settings, unless that has a public URL already.
    package var gatewaySettings: [String] = []
    /// On a person's own server, the JSON that `megam clusters inside advertise` stores before the services start.
    package var handover: String?

    /// - Parameter voters: the cluster grows to this number as machines join.
    package init(voters: Int) { self.voters = voters }

    /// The script without the variables of boot.sh.
    var script: String {
        ShellFile.found.text(with: [
            "voters": "\(voters)", "gateway_settings": gatewaySettings.joined(separator: "\n"),
            "handover": handover ?? "", "snapshot": backup?.snapshot ?? "", "repository": backup?.repository ?? "",
            "recovery_key": backup?.recoveryKey ?? "", "access_key": backup?.accessKey ?? "",
            "secret_key": backup?.secretKey ?? "", "region": backup?.region ?? "", "only_fetches": "\(onlyFetches)",
        ])
    }
}

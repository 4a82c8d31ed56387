extension ContainerSettings {
    /// Asks podman for the groups, variables and capabilities that Docker gives a container's process.
    ///
    /// - Parameters:
    ///   - imageUser: the image's `USER`, which counts if ``user`` names none.
    ///   - isConfined: nil in an open cluster.
    mutating func addDockersProcess(imageUser: String?, imageVariables: Set<String>, isConfined: Bool?) {
        // podman 4 always sets TERM. Unsetting it spares the value in `env`, but not the image's.
        if tty != true, !imageVariables.contains("TERM") { unsetEnv = ["TERM"] }
        let name = [user, imageUser].compactMap(\.self).first { !$0.isEmpty }
        // podman adds the user's own group only if a user is named.
        if name == nil, hostConfig.groupAdd?.contains("0") != true {
            hostConfig.groupAdd = (hostConfig.groupAdd ?? []) + ["0"]
        }
        // podman would give an added capability to any other user outright. Docker only lets root have it.
        let isRoot = ["", "0", "root"].contains(name?.prefix { $0 != ":" } ?? "")
        guard isRoot, isConfined != true, hostConfig.privileged != true else { return }
        // No MKNOD in a secure cluster: the container cannot open a device file that it makes, but the file would stay in
        // its volume.
        let usual = isConfined == nil ? ["AUDIT_WRITE", "MKNOD"] : ["AUDIT_WRITE"]
        let named = Set((hostConfig.capDrop ?? []) + (hostConfig.capAdd ?? []))
        let missing = usual.filter { named.isDisjoint(with: ["ALL", $0]) }
        if !missing.isEmpty { hostConfig.capAdd = (hostConfig.capAdd ?? []) + missing }
    }
}

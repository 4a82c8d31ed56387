extension ContainerSettings {
    /// Asks podman for what Docker gives every container. Images are written for that. The file's own settings win.
    ///
    /// - Parameter isConfined: nil in an open cluster.
    mutating func addDockersDefaults(on engine: EngineTraits, isConfined: Bool?) {
        guard engine.isPodman else { return }
        // podman's limit protects the node from an organisation without permissions.
        if isConfined != true { hostConfig.pidsLimit = hostConfig.pidsLimit ?? -1 }
        if hostConfig.ipcMode != "host" { hostConfig.shmSize = hostConfig.shmSize ?? 64 << 20 }
        // On the node's network the rest would change the node itself.
        guard hostConfig.networkMode != "host" else { return }
        var sysctls = ["net.ipv4.ip_unprivileged_port_start": "0"]
        // These sockets send only echo requests, from the container's own address. The kernel refuses an unmapped group.
        sysctls["net.ipv4.ping_group_range"] = engine.highestGroup.map { "0 \($0)" }
        hostConfig.sysctls = sysctls.merging(hostConfig.sysctls ?? [:]) { _, own in own }
        // Some programs for ping need raw sockets. In a secure cluster those could forge the address that network isolation
        // relies on.
        let named = Set((hostConfig.capDrop ?? []) + (hostConfig.capAdd ?? []))
        if isConfined == nil, hostConfig.privileged != true, named.isDisjoint(with: ["ALL", "NET_RAW"]) {
            hostConfig.capAdd = (hostConfig.capAdd ?? []) + ["NET_RAW"]
        }
    }
}

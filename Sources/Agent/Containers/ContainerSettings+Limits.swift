import LaunchModel

extension ContainerSettings.Host {
    /// A confined container may have fewer CPU shares than the default, but not more.
    mutating func weigh(cpuShares shares: Int?, isConfined: Bool?) {
        cpuShares = isConfined == true ? shares.map { min($0, ContainerOptions.usualCPUShares) } : shares
    }

    /// Makes the folders read-only that podman keeps writable in a read-only container.
    ///
    /// Through Docker's API podman always mounts a tmpfs at each of them, but takes the options of one that we name. It
    /// copies the image's files there first.
    mutating func closeScratchFolders() {
        guard readonlyRootfs == true else { return }
        var mounted = (mounts.map(\.target) + (tmpfs ?? [:]).keys).map { $0.split(separator: "/") }
        // In most images /var/run is a link to /run, where a second mount would cover the container's own.
        if mounted.contains(["var", "run"]) { mounted.append(["run"]) }
        for folder in ["/tmp", "/var/tmp", "/run"] {
            let steps = folder.split(separator: "/")
            guard !mounted.contains(where: { steps.starts(with: $0) }) else { continue }
            tmpfs = (tmpfs ?? [:]).merging([folder: "ro"]) { own, _ in own }
        }
    }
}

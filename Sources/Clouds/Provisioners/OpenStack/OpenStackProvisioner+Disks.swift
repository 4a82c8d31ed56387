import CloudModel
import LaunchRecords

/// The choice between a flavor's own disk and a volume.
extension OpenStackProvisioner {
    enum BootDisk {
        case flavors
        /// The flavor's disk is below the standard size, and the project cannot have a volume.
        case small(gibibytes: Int, because: CloudError)
        /// Only a volume is large enough. The obstacle says why it will probably be refused.
        case volume(gibibytes: Int, obstacle: CloudError?)
    }

    func bootDisk(bytes: Int64?, flavor: JSONTree, image: JSONTree, machines: Int = 1) async throws(CloudError)
        -> BootDisk
    {
        let imageBytes = image["virtual_size"].integer ?? image["size"].integer ?? 0
        let least = max(Int(image["min_disk"].integer ?? 0), imageBytes.wholeGibibytes, 1)
        let own = Int(flavor["disk"].integer ?? 0)
        // A pool of 0.3 stays on the flavor's disk. A volume may be billed, or fail in a way that no call foresees.
        if bytes == nil, own >= least { return .flavors }
        let wanted = max(least, (bytes ?? MachineTemplate.standardDiskBytes).wholeGibibytes)
        if own >= wanted { return .flavors }
        let obstacle = try await obstacle(toVolumes: machines, ofGibibytes: wanted)
        // The standard size is a default and no demand, so it must not make a cloud unusable.
        if let obstacle, bytes == MachineTemplate.standardDiskBytes, own >= least {
            return .small(gibibytes: own, because: obstacle)
        }
        return .volume(gibibytes: wanted, obstacle: obstacle)
    }

    private func obstacle(toVolumes count: Int, ofGibibytes size: Int) async throws(CloudError) -> CloudError? {
        let login = try await client.login()
        guard login.hasVolumes else {
            return CloudError(
                .refused, "a disk of \(size) GiB", detail: "the cloud has no volumes",
                advice: "name a flavor with such a disk by --size, or ask for less by --disk")
        }
        guard login.urls[.volume] != nil else { return nil }
        let limits = await limits(of: .volume)
        let volumes = Quota("volumes", limit: limits?["maxTotalVolumes"], used: limits?["totalVolumesUsed"])
        let space = Quota(
            "GiB of volumes", limit: limits?["maxTotalVolumeGigabytes"], used: limits?["totalGigabytesUsed"])
        let shortage = volumes.shortage(for: count) ?? space.shortage(for: count, times: Int64(size))
        return shortage.map { CloudError(.quota, detail: $0) }
    }
}

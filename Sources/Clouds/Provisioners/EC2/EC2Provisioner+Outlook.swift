import AWSProtocol
import CloudModel

extension EC2Provisioner {
    /// A creation and its undoing must both fit into a session that cannot be renewed.
    private static let shortestSessionMinutes = 30

    func assess(_ needs: ClusterNeeds) async throws(CloudError) -> ClusterOutlook {
        try await requireCreatorsKey()
        try await requireDisk(of: needs.template)
        let size = needs.template.size
        if let free = await sizesOfFreePlan(), !free.contains(size) {
            throw CloudError(
                .refused, size, detail: "the account's free plan permits only \(free.joined(separator: ", "))",
                advice: "give --size \(free[0]), or upgrade the plan")
        }
        var outlook = ClusterOutlook(zones: try await zones(offering: size, among: needs.zones))
        // The address leads only to machines that the internet can reach.
        let publicZones = try await subnets().filter(isPublic).map(\.zone)
        outlook.isPrivate = !outlook.zones.contains(where: publicZones.contains)
        if let warning = try await requireCPUs(for: needs) { outlook.warnings.append(warning) }
        if !usersGroups.isEmpty {
            outlook.warnings.append("your security-groups must admit the ports 22, 80, 443 and those of TCP routes")
        }
        if outlook.isPrivate { return outlook }

        outlook.zones.removeAll { !publicZones.contains($0) }
        guard needs.template.isPublic == true else { return outlook }
        outlook.hasMovableAddress = try await mayReserveAddress()
        if !outlook.hasMovableAddress {
            outlook.warnings.append(
                "these credentials may not reserve an Elastic IP, so the cluster's addresses change when its machines "
                    + "stop; docs/operate/clouds.md lists the rights")
        }
        return outlook
    }

    /// Returns the sizes that a free plan permits, the best default first; nil if no such limit is known.
    func sizesOfFreePlan() async -> [String]? {
        guard await limits.hasFreePlan(),
            let types = try? await client.describe(
                "DescribeInstanceTypes", "instanceTypeSet", filters: ["free-tier-eligible": "true"])
        else { return nil }
        func distanceFromDefault(_ type: XMLTree) -> (Int, Int) {
            let mebibytes = Int(Int32(type["memoryInfo", "sizeInMiB"] ?? "") ?? 0)
            return (Self.architecture(of: type) == "amd64" ? 0 : 1, abs(mebibytes - 4096))
        }
        let sizes = types.sorted { distanceFromDefault($0) < distanceFromDefault($1) }.compactMap { $0["instanceType"] }
        return sizes.isEmpty ? nil : sizes
    }

    private func requireCreatorsKey() async throws(CloudError) {
        guard !session.source.isInstanceRole else {
            throw CloudError(
                .refused, "another cluster", detail: "this cloud uses a role, which serves only its own cluster",
                advice: "run megam clusters create without --platform, or add a second cloud with an IAM user's key")
        }
        if let expiry = session.source.fixedKey?.expiry, await expiry - session.now < Self.shortestSessionMinutes * 60 {
            throw CloudError(
                .credentials, detail: "the session in the variables ends within \(Self.shortestSessionMinutes) minutes",
                advice: session.source.advice)
        }
    }

    /// The default disk grows to the image's size without a word.
    private func requireDisk(of template: MachineTemplate) async throws(CloudError) {
        guard let bytes = template.diskBytes, bytes != MachineTemplate.standardDiskBytes else { return }
        let image = try await image(withID: template.image)
        let root = image.items("blockDeviceMapping").first { $0["deviceName"] == image["rootDeviceName"] }
        guard let least = Int(root?["ebs", "volumeSize"] ?? ""), bytes.wholeGibibytes < least else { return }
        throw CloudError(
            .setting, "disk", detail: "\(template.image) needs \(least) GiB", advice: "give --disk \(least)GiB or more")
    }

    private func zones(offering size: String, among wanted: [String]) async throws(CloudError) -> [String] {
        let wanted = wanted.isEmpty ? Set(try await subnets().map(\.zone)).sorted() : wanted
        let offers = try await ifPermitted {
            try await client.describe(
                "DescribeInstanceTypeOfferings", "instanceTypeOfferingSet", ["LocationType": "availability-zone"],
                filters: ["instance-type": size])
        }
        guard let offered = offers?.compactMap({ $0["location"] }), !offered.isEmpty else { return wanted }
        guard wanted.contains(where: offered.contains) else {
            throw CloudError(
                .unknownSize, size, detail: "it is offered only in \(offered.sorted().joined(separator: ", "))",
                advice: "choose other --zones, or another --size")
        }
        return wanted.filter(offered.contains)
    }

    /// Returns a warning if the quota holds the cluster, but no further machine.
    private func requireCPUs(for needs: ClusterNeeds) async throws(CloudError) -> String? {
        guard let code = AccountLimits.cpuQuota(ofSize: needs.template.size), let quota = await limits.quota(code)
        else { return nil }
        let each = Int(try await capacity(ofSize: needs.template.size).millicores / 1000)
        let needed = each * needs.machines
        let used = try await usedCPUs(ofQuota: code)
        let state = "the account may run \(quota) vCPUs of this kind in \(region), and runs \(used)"
        let fix = "raise EC2's quota \(code) in AWS's Service Quotas"
        guard used + needed <= quota else {
            throw CloudError(
                .quota, detail: "the cluster needs \(needed) vCPUs; \(state)",
                advice: "\(fix) to \(used + needed + each) or more, or ask for fewer --machines")
        }
        return used + needed + each <= quota ? nil : "\(state), so the cluster cannot add a machine; \(fix)"
    }

    private func usedCPUs(ofQuota code: String) async throws(CloudError) -> Int {
        let reservations = try await client.describe(
            "DescribeInstances", "reservationSet", ["MaxResults": "500"], filters: ["instance-state-name": "running"])
        var used = 0
        // Spot instances have a lifecycle, and quotas of their own.
        for instance in reservations.flatMap({ $0.items("instancesSet") }) where instance["instanceLifecycle"] == nil {
            guard AccountLimits.cpuQuota(ofSize: instance["instanceType"] ?? "") == code,
                let cores = UInt16(instance["cpuOptions", "coreCount"] ?? ""),
                let threads = UInt16(instance["cpuOptions", "threadsPerCore"] ?? "")
            else { continue }
            used += Int(cores) * Int(threads)
        }
        return used
    }

    /// Returns false for a missing right, and throws for a full quota.
    private func mayReserveAddress() async throws(CloudError) -> Bool {
        guard let all = try await ifPermitted({ try await client.describe("DescribeAddresses", "addressesSet") }) else {
            return false
        }
        if all.contains(where: isOurs) { return true }
        let trial = await allocationFields().merging(["DryRun": "true"]) { $1 }
        let answer = try await ifPermitted {
            try await client.call("AllocateAddress", trial, tolerating: ["DryRunOperation", "AddressLimitExceeded"])
        }
        guard answer != nil else { return false }
        // Counting too few addresses is harmless: the allocation is then refused, and that also happens before the first
        // machine is created.
        let used = all.count { $0["serviceManaged"] == nil && $0["publicIpv4Pool"] == "amazon" }
        if let quota = await limits.quota(AccountLimits.addressQuota), used >= quota {
            throw .ec2(code: "AddressLimitExceeded", message: "it has \(used) of \(quota) Elastic IPs in \(region)")
        }
        return true
    }
}

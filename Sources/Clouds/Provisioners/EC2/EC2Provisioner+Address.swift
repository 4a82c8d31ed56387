import AWSProtocol
import CloudModel

extension EC2Provisioner {
    /// The time of an address's allocation, which EC2 does not list.
    private static let timeTag = "megam-reserved"
    /// The pauses, in seconds, before each search for an address whose answer was lost.
    private static let searchPauses = [1, 2, 4, 8]

    func address() async throws(CloudError) -> CloudAddress? { try await addresses().first.flatMap(Self.address(of:)) }

    func reserveAddress() async throws(CloudError) -> CloudAddress {
        if let existing = try await address() { return existing }
        do {
            // AllocateAddress takes no token.
            let answer = try await client.call("AllocateAddress", allocationFields(), effect: .creates)
            if let address = Self.address(of: answer) { return address }
        } catch {
            guard error.kind == .noAnswer else { throw error }
        }
        for seconds in Self.searchPauses {
            try? await session.link.sleep(.seconds(seconds))
            if let found = try? await address() { return found }
        }
        throw CloudError(.noAnswer, "ec2:AllocateAddress")
    }

    func moveAddress(to machineID: String) async throws(CloudError) {
        guard try await machine(id: machineID) != nil else {
            throw CloudError(.busy, machineID, detail: "it is not listed among this cluster's machines")
        }
        let all = try await addresses()
        guard let address = all.first, let id = address["allocationId"] else {
            throw CloudError(
                .refused, detail: "no Elastic IP has the tag \(Self.clusterTag)=\(owner.id)",
                advice: "if it was released, recover it by aws ec2 allocate-address --address IP, and tag it again")
        }
        if address["instanceId"] != machineID {
            _ = try await client.call(
                "AssociateAddress", ["AllocationId": id, "InstanceId": machineID, "AllowReassociation": "true"])
        }
        for spare in all.dropFirst() where spare["associationId"] == nil { try? await release(spare) }
    }

    /// A key that may not list addresses has reserved none.
    func releaseAddresses() async throws(CloudError) {
        for address in try await ifPermitted({ try await addresses() }) ?? [] { try await release(address) }
    }

    func allocationFields() async -> [String: String] {
        let time = String(await session.now)
        var fields = tagFields(for: ["elastic-ip"], ["Name": "megam-\(owner.id)", Self.timeTag: time])
        fields["Domain"] = "vpc"
        return fields
    }

    /// Returns the cluster's address first. A lost answer and a late list may have left an older one that nobody knows.
    private func addresses() async throws(CloudError) -> [XMLTree] {
        func rank(_ address: XMLTree) -> (Int, String) {
            (address["associationId"] == nil ? 0 : 1, Self.tag(Self.timeTag, of: address) ?? "")
        }
        let found = try await client.describe(
            "DescribeAddresses", "addressesSet", filters: ["tag:\(Self.clusterTag)": owner.id])
        return found.filter(isOurs).sorted { rank($0) > rank($1) }
    }

    private func release(_ address: XMLTree) async throws(CloudError) {
        let fields = ["AllocationId": address["allocationId"] ?? ""]
        _ = try await client.call("ReleaseAddress", fields, tolerating: ["InvalidAllocationID.NotFound"])
    }

    private static func address(of item: XMLTree) -> CloudAddress? {
        item["publicIp"].map { CloudAddress(ip: $0, machineID: item["instanceId"]) }
    }
}

import AWSProtocol
import CloudModel
import LaunchRecords

extension EC2Provisioner {
    /// The account in which Debian publishes its images, outside China and GovCloud.
    private static let debian = "136693071363"

    func capacity(ofSize size: String) async throws(CloudError) -> Resources {
        let type = try await instanceType(size)
        guard let cores = Int32(type["vCpuInfo", "defaultVCpus"] ?? ""),
            let mebibytes = Int32(type["memoryInfo", "sizeInMiB"] ?? "")
        else { throw CloudError(.unknownSize, size, detail: "EC2 names no cores or no memory for it") }
        return Resources(millicores: Int64(cores) * 1000, memoryBytes: Int64(mebibytes) << 20)
    }

    func architecture(ofSize size: String) async throws(CloudError) -> String? {
        Self.architecture(of: try await instanceType(size))
    }

    static func architecture(of type: XMLTree) -> String? {
        let debianNames = ["x86_64": "amd64", "arm64": "arm64"]
        return type.items("processorInfo", "supportedArchitectures").compactMap { debianNames[$0.text] }.first
    }

    func image(named name: String?, forSize size: String) async throws(CloudError) -> String {
        let architectures = try await instanceType(size).items("processorInfo", "supportedArchitectures").map(\.text)
        let standards = DebianRelease.allCases.map {
            "\($0.imagePrefix)-\(architectures.contains("arm64") ? "arm64" : "amd64")-20*"
        }
        var images: [XMLTree] = []
        if let name, name.hasPrefix("ami-") {
            images = [try await image(withID: name)]
        } else {
            // Anybody can publish an image under any name, so a name is sought only among Debian's and the account's.
            var fields = ["Owner.1": Self.debian, "IncludeDeprecated": "true", "MaxResults": "500"]
            fields["Owner.2"] = name == nil ? nil : "self"
            for pattern in name.map({ [$0] }) ?? standards where images.isEmpty {
                images = try await client.describe(
                    "DescribeImages", "imagesSet", fields, filters: ["name": pattern, "state": "available"])
                images.removeAll { name == nil ? $0["imageOwnerId"] != Self.debian : $0["name"] != name }
            }
        }
        let suitable = images.filter { architectures.contains($0["architecture"] ?? "") }
        let newest = suitable.max { ($0["creationDate"] ?? "") < ($1["creationDate"] ?? "") }
        if let id = newest?["imageId"] { return id }
        let detail =
            images.isEmpty
            ? "neither Debian nor this account has it in \(region)"
            : "it is not for \(architectures.joined(separator: " or ")), as \(size) needs"
        throw CloudError(.unknownImage, name ?? standards.joined(separator: " or "), detail: detail)
    }

    func image(withID id: String) async throws(CloudError) -> XMLTree {
        try await knownImages.value(for: id) {
            let images = try await client.describe("DescribeImages", "imagesSet", ["ImageId.1": id])
            guard let image = images.first(where: { $0["imageId"] == id }) else {
                throw CloudError(.unknownImage, id, detail: "it is not in \(region)")
            }
            return image
        }
    }

    private func instanceType(_ size: String) async throws(CloudError) -> XMLTree {
        let types = try await client.describe("DescribeInstanceTypes", "instanceTypeSet", ["InstanceType.1": size])
        guard let type = types.first(where: { $0["instanceType"] == size }) else {
            throw CloudError(.unknownSize, size)
        }
        return type
    }
}

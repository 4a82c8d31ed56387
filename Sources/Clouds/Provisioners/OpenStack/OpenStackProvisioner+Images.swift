import CloudModel
import LaunchRecords

extension OpenStackProvisioner {
    /// The words of a plain image's name. Any other word, such as `docker` or `gpu`, marks a variant.
    private static let plainWords: Set = [
        "debian", "bookworm", "trixie", "gnu", "linux", "generic", "genericcloud", "cloud", "image", "server", "latest",
        "amd",
        "arm", "aarch", "x", "bit", "qcow", "raw",
    ]

    func capacity(ofSize size: String) async throws(CloudError) -> Resources {
        let flavor = try await flavor(size)
        let cores = Int32(clamping: flavor["vcpus"].integer ?? 0)
        let mebibytes = Int32(clamping: flavor["ram"].integer ?? 0)
        return Resources(millicores: Int64(cores) * 1000, memoryBytes: Int64(mebibytes) << 20)
    }

    func image(named name: String?, forSize size: String) async throws(CloudError) -> String {
        let stated = try await statedArchitecture(of: flavor(size))
        if let name, Self.isID(name) {
            let named = try await image(withID: name)
            try Self.require(named, toSuit: size, architecture: stated)
            return named.id
        }
        let images = try await activeImages()
        if let name {
            let matches = images.filter { $0.name == name }
            guard matches.count <= 1 else {
                throw CloudError(
                    .unknownImage, "that alone is named \(name)", detail: matches.map(\.id).joined(separator: ", "),
                    advice: "give one of these ids by --image")
            }
            guard let image = matches.first else { throw CloudError(.unknownImage, name) }
            try Self.require(image, toSuit: size, architecture: stated)
            return image.id
        }
        let wanted: String = stated ?? Self.commonArchitecture(of: images) ?? "amd64"
        let candidates = images.filter {
            Self.release(of: $0) != nil && (Self.architecture(of: $0) ?? "amd64") == wanted
        }
        guard let best = candidates.max(by: { Self.merit(of: $0) < Self.merit(of: $1) }) else {
            throw CloudError(
                .unknownImage, "of Debian 12 or 13", detail: "for \(wanted), by os_distro or by name",
                advice: "upload Debian's genericcloud image to Glance, or name an image by --image")
        }
        return best.id
    }

    /// Refuses an image only if both it and the flavor state their architecture.
    private static func require(_ image: JSONTree, toSuit size: String, architecture needed: String?)
        throws(CloudError)
    {
        guard let needed, let own = Self.architecture(of: image), own != needed else { return }
        throw CloudError(.unknownImage, image.name, detail: "it is not for \(needed), as \(size) needs")
    }

    /// It is never cached, because the cloud may withdraw an image at any time.
    func image(withID id: String) async throws(CloudError) -> JSONTree {
        guard Self.isID(id), let image = try await client.call("GET", .image, ["images", id], tolerating: [404]) else {
            throw CloudError(.unknownImage, id)
        }
        guard image["status"].text == "active" else { throw CloudError(.unknownImage, id, detail: "it is not active") }
        return image
    }

    func architecture(ofSize size: String) async throws(CloudError) -> String? {
        if let stated = try await statedArchitecture(of: flavor(size)) { return stated }
        return Self.commonArchitecture(of: try await activeImages())
    }

    /// If a flavor states no architecture, that is known only if all images agree. An image that states none is usually
    /// for amd64: it rules out the answer arm64, but is not enough for the answer amd64.
    private static func commonArchitecture(of images: [JSONTree]) -> String? {
        let named = Set(images.map(Self.architecture(of:)))
        if named == ["arm64"] { return "arm64" }
        return named.subtracting([nil]) == ["amd64"] ? "amd64" : nil
    }

    func flavor(_ size: String) async throws(CloudError) -> JSONTree {
        let flavors = try await flavors()
        if let flavor = flavors.first(where: { $0.name == size }) ?? flavors.first(where: { $0.id == size }) {
            return flavor
        }
        await knownLists.forget()
        throw CloudError(.unknownSize, size, detail: "its flavors are \(flavors.map(\.name).joined(separator: ", "))")
    }

    /// Returns the smallest flavor with two cores and about 4 GB.
    func defaultSize() async throws(CloudError) -> String? {
        func measures(_ flavor: JSONTree) -> (cores: Int64, mebibytes: Int64, name: String) {
            (flavor["vcpus"].integer ?? 0, flavor["ram"].integer ?? 0, flavor.name)
        }
        return try await flavors().map(measures).filter { $0.cores >= 2 && $0.mebibytes >= 3800 }.min(by: <)?.name
    }

    private func flavors() async throws(CloudError) -> [JSONTree] {
        try await knownLists.value(for: "flavors") { try await client.list(.compute, ["flavors", "detail"]) }
    }

    /// The list leaves out the images that strangers offer, until the project has accepted them.
    private func activeImages() async throws(CloudError) -> [JSONTree] {
        try await client.list(.image, ["images"], ["status": "active"]).filter { $0["status"].text == "active" }
    }

    /// A flavor has no architecture, but a cloud with several names it among the extra specs.
    private func statedArchitecture(of flavor: JSONTree) async throws(CloudError) -> String? {
        let answer = try await client.call(
            "GET", .compute, ["flavors", flavor.id, "os-extra_specs"], tolerating: [403, 404])
        let specs = (answer?["extra_specs"].fields ?? []).filter { $0.value.text != "forbidden" }
        return Self.architecture(namedIn: specs.map { "\($0.name) \($0.value.text ?? "")" }.joined(separator: " "))
    }

    private static func release(of image: JSONTree) -> DebianRelease? {
        let words = words(in: image.name)
        // A snapshot inherits its image's properties, and Debian's nocloud image has no cloud-init.
        guard !["snapshot", "backup"].contains(image["image_type"].text), !words.contains("nocloud") else {
            return nil
        }
        if let distribution = image["os_distro"].text?.lowercased(), let version = image["os_version"].text {
            return distribution == "debian" ? Self.words(in: version).first.flatMap(DebianRelease.init(named:)) : nil
        }
        let version = words.drop { $0 != "debian" }.first { $0.first?.isNumber == true }
        let codeNames = words.contains("debian") ? words.filter { $0.first?.isLetter == true } : []
        return version.flatMap(DebianRelease.init(named:)) ?? codeNames.compactMap(DebianRelease.init(named:)).first
    }

    private static func architecture(of image: JSONTree) -> String? {
        architecture(namedIn: image["architecture"].text ?? image["hw_architecture"].text ?? image.name)
    }

    private static func architecture(namedIn text: String) -> String? {
        let words = words(in: text)
        let before64 = zip(words, words.dropFirst()).filter { $0.1 == "64" }.map(\.0)
        if before64.contains("arm") || before64.contains("aarch") { return "arm64" }
        return before64.contains("amd") || before64.contains("86") ? "amd64" : nil
    }

    /// The operator's images come first, then the plainest, then the latest release, then the newest.
    private static func merit(of image: JSONTree) -> (Int, Int, Int, String) {
        let oddWords = words(in: image.name).count { $0.first?.isLetter == true && !plainWords.contains($0) }
        return (
            image["visibility"].text == "public" ? 1 : 0, -oddWords, release(of: image)?.rawValue ?? 0,
            image["created_at"].text ?? ""
        )
    }

    /// Splits `Debian12-amd64` into debian, 12, amd and 64.
    private static func words(in text: String) -> [String] {
        var spaced = ""
        for character in text.lowercased() {
            if character.isNumber != spaced.last?.isNumber { spaced.append(" ") }
            spaced.append(character)
        }
        return spaced.split { !$0.isLetter && !$0.isNumber }.map { String($0) }
    }
}

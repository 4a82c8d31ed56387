/// `[HOST/]NAME[:TAG][@DIGEST]`.
package struct ImageName: Sendable, CustomStringConvertible {
    /// The name with a tag or a digest. Without either, an engine would pull every tag.
    package let description: String
    /// The host of its registry, with the port if it has one.
    package let registry: String
    /// The path in the registry, such as `library/nginx`.
    package let repository: String
    package let tag: String
    package let digest: String?
    /// The name as it was written, without tag and digest.
    private let stem: Substring

    package init(_ text: String) {
        let named = text.prefix { $0 != "@" }
        let last = named[(named.lastIndex(of: "/") ?? named.startIndex)...]
        let colon = last.firstIndex(of: ":")
        stem = named[..<(colon ?? named.endIndex)]
        tag = colon.map { String(named[$0...].dropFirst()) } ?? "latest"
        digest = named.endIndex == text.endIndex ? nil : String(text[named.endIndex...].dropFirst())
        description = colon == nil && digest == nil ? "\(text):latest" : text
        let parts = stem.split(separator: "/")
        let hasHost = parts.count > 1 && (parts[0] == "localhost" || parts[0].contains(where: ".:".contains))
        registry = hasHost ? Self.registry(named: parts[0]) : "docker.io"
        let path = parts.dropFirst(hasHost ? 1 : 0)
        repository = (registry == "docker.io" && path.count == 1 ? "library/" : "") + path.joined(separator: "/")
    }

    /// Whether the name is one that podman gives to images that are built or imported on the machine.
    package var isLocal: Bool { registry == "localhost" }

    /// Whether an engine reads it as an image's id, or as the start of one.
    package var isID: Bool { stem == "sha256" }

    /// Names one build in the same repository.
    package func at(_ digest: String) -> ImageName { ImageName("\(stem)@\(digest)") }

    /// Maps the names of Docker Hub to one.
    package static func registry(named host: Substring) -> String {
        let ofHub = ["index.docker.io", "registry-1.docker.io", "registry.hub.docker.com"]
        return ofHub.contains(String(host)) ? "docker.io" : String(host)
    }
}

/// `[HOST/]NAME[:TAG][@DIGEST]`.
package struct ImageName: Sendable, CustomStringConvertible {
    /// The name with a tag or a digest. Without either, an engine would pull every tag.
    package let description: String
    /// The host of its registry, with the port if it has one.
    package let registry: String

    package init(_ text: String) {
        let parts = text.split(separator: "/")
        description = parts.last?.contains(":") == true ? text : "\(text):latest"
        let hasHost = parts.count > 1 && (parts[0] == "localhost" || parts[0].contains(where: ".:".contains))
        registry = hasHost ? Self.registry(named: parts[0]) : "docker.io"
    }

    /// Maps the names of Docker Hub to one.
    static func registry(named host: Substring) -> String {
        ["index.docker.io", "registry-1.docker.io"].contains(host) ? "docker.io" : String(host)
    }
}

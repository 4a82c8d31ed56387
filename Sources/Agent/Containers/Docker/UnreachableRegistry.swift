import LaunchModel

/// No connection to a registry could be made. Its sentence begins with that cause, which an engine puts last.
package struct UnreachableRegistry: Error, CustomStringConvertible {
    private static let dockerHub = "registry-1.docker.io"
    /// Go's HTTP client begins the failure of a connection with one of these. A refusal or a bad certificate has other words.
    private static let connectionFailures = [
        "dial tcp", "proxyconnect tcp", "net/http: request canceled", "net/http: TLS handshake timeout",
        "context deadline exceeded",
    ]

    package var registry: String
    package var cause: String
    /// The image that could not be pulled; nil if the engine has pulled for a build, or if a tag was looked up.
    package var image: ImageName?

    init(registry: String, cause: String) {
        self.registry = registry
        self.cause = cause
    }

    /// Reads the failure of a pull or a build; nil if it has another cause.
    ///
    /// The engines have no code for this failure, and the agent cannot repeat their request, because they may use a mirror or
    /// a proxy. But podman, Docker and BuildKit all end with Go's `Get "https://HOST/v2/…": dial tcp …: CAUSE`.
    package init?(engineMessage message: String) {
        let pieces = message.split(separator: "\"", omittingEmptySubsequences: false).suffix(3).map(String.init)
        guard pieces.count == 3, ["Get ", "Head "].contains(where: pieces[0].hasSuffix),
            Self.connectionFailures.contains(where: { pieces[2].hasPrefix(": \($0)") })
        else { return nil }
        let url = pieces[1].split(separator: "/")
        // A Dockerfile's `ADD` may fetch any other path.
        let isRegistry: Bool = url.count == 3 || url.contains("manifests") || url.contains("blobs")
        // A mirror may have answered, and then its reason matters more.
        guard url.count >= 3, url[2] == "v2", isRegistry, !message.contains("Mirrors also failed") else { return nil }
        let cause = String(pieces[2].split(separator: ": ").last ?? "")
        self.init(
            registry: url[1] == Self.dockerHub ? "docker.io" : String(url[1]),
            cause: pieces[2].hasPrefix(": proxyconnect") ? "its proxy: \(cause)" : cause)
    }

    /// The sentence without its consequence.
    package var reason: String { "the registry \(registry) cannot be reached (\(cause))" }

    package var description: String {
        image.map { "\(reason), so the node cannot pull image \($0); \(ImageLookup.adviceWithoutRegistry)" } ?? reason
    }
}

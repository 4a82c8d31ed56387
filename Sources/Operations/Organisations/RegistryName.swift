import LaunchModel

/// `HOST[:PORT][/NAMESPACE]` in its one spelling.
public struct RegistryName: Hashable, Sendable, CustomStringConvertible {
    /// With its port, if it has one.
    public let host: String
    public let namespace: String?

    public var description: String { host + (namespace.map { "/" + $0 } ?? "") }

    /// Also reads the URLs that `docker login` takes. The error does not quote the text, which may hold a password.
    public init(_ text: String) throws(OperationError) {
        let lower = text.lowercased()
        let scheme = ["https://", "http://"].first { lower.hasPrefix($0) } ?? ""
        let parts = lower.dropFirst(scheme.count).split(separator: "/")
        guard text.utf8.count <= 255, let first = parts.first, Self.isHost(first),
            parts.dropFirst().allSatisfy(Self.isWord)
        else {
            throw OperationError(
                .invalid,
                "registry: write HOST[:PORT][/NAMESPACE] as images' names begin, such as docker.io or ghcr.io/team",
                cause: .init(.invalid, .field, "registry"))
        }
        host = first == "hub.docker.com" ? "docker.io" : ImageName.registry(named: first)
        let path = parts.dropFirst().joined(separator: "/")
        namespace = ["", "v1", "v2"].contains(path) ? nil : path
    }

    /// In an image's name, a first part without a dot or a port is a namespace of Docker Hub.
    private static func isHost(_ text: Substring) -> Bool {
        guard let colon = text.firstIndex(of: ":") else { return isWord(text) && text.contains(".") }
        let port = text[colon...].dropFirst()
        return isWord(text[..<colon]) && isWord(port) && UInt16(port) != nil
    }

    private static func isWord(_ text: Substring) -> Bool {
        guard let first = text.first, first.isLetter || first.isNumber else { return false }
        return text.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || "._-".contains($0)) }
    }
}

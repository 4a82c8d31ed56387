import Foundation
import HostPort
import WebClient

/// The URL of a gateway, perhaps with a path under which a balancer serves it.
public struct GatewayAddress: Hashable, Sendable, CustomStringConvertible {
    /// The URL, without a slash at its end.
    public let description: String

    /// Returns nil unless the text is an http or https URL without a user or a query. A fragment and `/v2` are dropped.
    public init?(_ text: String) {
        var base = text.prefix { $0 != "#" }
        while base.hasSuffix("/") { base.removeLast() }
        if base.hasSuffix("/v2"), !base.hasSuffix("//v2") { base.removeLast(3) }
        guard WebURL(String(base)) != nil, !base.contains("@"), !base.contains("?") else { return nil }
        description = String(base)
    }

    /// Whether credentials would cross a network as plain text.
    public var isExposed: Bool {
        guard let parts = URLComponents(string: description), parts.scheme?.lowercased() == "http" else { return false }
        return !HostAndPort.isLoopback(host)
    }

    /// The host's name or IP address, without brackets.
    var host: String { HostAndPort.Parts(URLComponents(string: description)?.encodedHost ?? "").host }

    func replacingHost(by other: String) -> GatewayAddress? {
        guard other != host, var parts = URLComponents(string: description) else { return self }
        parts.host = other.contains(":") ? "[\(other)]" : other
        return parts.string.flatMap { GatewayAddress($0) }
    }

    func url(_ path: [String], _ query: GatewayClient.Query) throws -> WebURL {
        let items = query.compactMap { name, value in value.map { "\(name)=\(Self.escaped($0))" } }.sorted()
        let target =
            path.map(Self.escaped).joined(separator: "/") + (items.isEmpty ? "" : "?") + items.joined(separator: "&")
        // Servers resolve such segments, and the call would reach another route.
        let wrong = path.first(where: ["", ".", ".."].contains)
        guard wrong == nil, let url = WebURL("\(description)/v2/\(target)") else {
            throw GatewayError("there is nothing of the name \"\(wrong ?? target)\"", status: 404)
        }
        return url
    }

    private static func escaped(_ text: String) -> String {
        text.utf8.map { byte in
            let character = Character(Unicode.Scalar(byte))
            let isPlain = character.isASCII && (character.isLetter || character.isNumber || "-._~".contains(character))
            return isPlain ? String(character) : (byte < 16 ? "%0" : "%") + String(byte, radix: 16, uppercase: true)
        }.joined()
    }
}

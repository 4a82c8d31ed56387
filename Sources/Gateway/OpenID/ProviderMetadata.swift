import Foundation
import HostPort
import WebClient

/// The part of a provider's discovery document that a client needs (OpenID Connect Discovery 1.0, section 3).
package struct ProviderMetadata: Codable, Hashable, Sendable {
    private struct Document: Decodable {
        enum CodingKeys: String, CodingKey {
            case issuer
            case authorizationEndpoint = "authorization_endpoint"
            case tokenEndpoint = "token_endpoint"
            case keysURL = "jwks_uri"
            case userInfoURL = "userinfo_endpoint"
            case scopes = "scopes_supported"
            case clientLogins = "token_endpoint_auth_methods_supported"
        }

        var issuer: String
        var authorizationEndpoint: String
        var tokenEndpoint: String
        var keysURL: String
        var userInfoURL: String?
        var scopes: [String]?
        var clientLogins: [String]?
    }

    /// As the provider spells it.
    package let issuer: String
    package let authorizationEndpoint: String
    let tokenEndpoint: String
    let keysURL: String
    /// nil if it has none that is protected, or release 0.5 has stored this.
    let userInfoURL: String?
    /// Whether the provider lists the scope `groups`.
    package let hasGroupsScope: Bool
    /// Otherwise the client secret goes in a header. A provider lists its methods, but registers one for each client.
    var takesSecretInBody: Bool

    /// Reads the document that was fetched for an issuer.
    package init(json: [UInt8], of expected: String) throws {
        guard let document = try? JSONDecoder().decode(Document.self, from: Data(json)) else {
            throw OpenIDError.provider("it has no discovery document of OpenID Connect; check the issuer's URL")
        }
        if document.issuer.contains("{tenantid}") {
            throw OpenIDError.provider("this address serves every tenant; put your tenant's id in place of common")
        }
        guard Self.isSameIssuer(document.issuer, expected) else {
            throw OpenIDError.provider("the provider calls itself \(document.issuer.quotable); give that as the issuer")
        }
        // A provider elsewhere must not lead the client secret to a port of this machine.
        let allowsLoopback = WebURL(expected)?.isSecure == false
        for endpoint in [document.authorizationEndpoint, document.tokenEndpoint, document.keysURL] {
            guard Self.isProtected(endpoint, allowsLoopback: allowsLoopback) else {
                throw OpenIDError.provider("its endpoint \(endpoint.quotable) is no https URL; fix the provider")
            }
        }
        issuer = document.issuer
        authorizationEndpoint = document.authorizationEndpoint
        tokenEndpoint = document.tokenEndpoint
        keysURL = document.keysURL
        userInfoURL = document.userInfoURL.flatMap { Self.isProtected($0, allowsLoopback: allowsLoopback) ? $0 : nil }
        hasGroupsScope = (document.scopes ?? []).contains("groups")
        takesSecretInBody = (document.clientLogins ?? []).contains("client_secret_post")
    }

    /// People copy an issuer with or without a slash at its end.
    package static func isSameIssuer(_ first: String, _ second: String) -> Bool {
        withoutSlash(first) == withoutSlash(second)
    }

    static func documentURL(of issuer: String) throws -> String {
        guard isProtected(issuer, allowsLoopback: true), !issuer.contains("?") else {
            throw OpenIDError.provider("give an https URL without a query, such as https://accounts.google.com")
        }
        let path = "/.well-known/openid-configuration"
        guard !withoutSlash(issuer).hasSuffix(path) else { throw OpenIDError.provider("give the URL without \(path)") }
        return withoutSlash(issuer) + path
    }

    private static func withoutSlash(_ text: String) -> String { text.hasSuffix("/") ? String(text.dropLast()) : text }

    private static func isProtected(_ text: String, allowsLoopback: Bool) -> Bool {
        guard text.utf8.count <= 2_000, !text.contains("#"), let url = WebURL(text), url.authorization == nil else {
            return false
        }
        return url.isSecure || (allowsLoopback && HostAndPort.isLoopback(url.host))
    }
}

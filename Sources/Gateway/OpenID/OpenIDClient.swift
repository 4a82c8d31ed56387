import Foundation
import HostPort
import NIOCore
import NIOHTTP1
import TLS
import Waiting
import WebClient

/// A client that is registered at a provider. Its calls throw ``OpenIDError`` or `CancellationError`.
///
/// It follows no redirect, and calls no metadata address.
package struct OpenIDClient: Sendable {
    private typealias Form = [(name: String, value: String)]

    private struct TokenAnswer: Decodable {
        enum CodingKeys: String, CodingKey {
            case idToken = "id_token"
            case accessToken = "access_token"
            case error
        }

        var idToken: String?
        var accessToken: String?
        var error: String?
    }

    /// The provider has refused the client, with this error code.
    private struct ClientRefusal: Error {
        var code: String?
    }

    private static let wrongClient = OpenIDError.provider(
        "the provider refuses the client's id or secret; copy both again", field: "clientSecret")

    private let id: String
    private let secret: String
    private let redirectURL: String
    private let authority: String?
    private let web: WebClient

    /// - Parameters:
    ///   - authority: the certificates to trust, as PEM; nil for those of the system.
    ///   - environment: names the proxy.
    package init(id: String, secret: String, redirectURL: String, authority: String?, environment: [String: String]) {
        self.id = id
        self.secret = secret
        self.redirectURL = redirectURL
        self.authority = authority
        var web = WebClient(proxies: ProxyRules(environment: environment), connectTimeout: .seconds(5)) {
            if let authority { return try TLSClient(authoritiesPEM: authority) }
            return try TLSClient()
        }
        web.isClosed = { (address: String) -> Bool in
            !IPNetwork.isAddress(address) || HostAddresses.metadataNetworks.contains { $0.contains(address) }
        }
        self.web = web
    }

    /// Reads a provider's settings and keys, and tries the client secret. Only a sign-on can try the redirect URL.
    ///
    /// - Parameter allowsHTTP: whether the redirect URL may be plain HTTP beyond loopback.
    package func examine(issuer: String, allowsHTTP: Bool) async throws -> ProviderMetadata {
        guard let page = WebURL(redirectURL), !redirectURL.contains("#"), !redirectURL.contains("?") else {
            throw OpenIDError.provider(
                "give the page's address without a query, such as https://megam.example.org/", field: "redirectURL")
        }
        guard page.isSecure || allowsHTTP || HostAndPort.isLoopback(page.host) else {
            throw OpenIDError.provider(
                "others could read a sign-on over plain HTTP; give an https URL, or allow it by --insecure-http",
                field: "redirectURL")
        }
        if let authority, (try? TLSClient(authoritiesPEM: authority)) == nil {
            throw OpenIDError.provider("give certificates as PEM", field: "authority")
        }
        let document = try await fetch(ProviderMetadata.documentURL(of: issuer))
        var metadata = try ProviderMetadata(json: document, of: issuer)
        _ = try await keys(at: metadata)
        if try await knowsClient(metadata) { return metadata }
        metadata.takesSecretInBody.toggle()
        if try await knowsClient(metadata) { return metadata }
        throw Self.wrongClient
    }

    /// A provider refuses these grants in any case, but says whether it knows the client. Gitea says it only for the second.
    private func knowsClient(_ provider: ProviderMetadata) async throws -> Bool {
        var refusal: ClientRefusal?
        do {
            _ = try await askForToken(
                codeGrant("examination", verifier: String(repeating: "a", count: 43)), at: provider)
        } catch let found as ClientRefusal { refusal = found }
        let refresh: Form = [("grant_type", "refresh_token"), ("refresh_token", "examination")]
        let answer: TokenAnswer
        do { answer = try await askForToken(refresh, at: provider, isAllowedGrant: false) } catch is ClientRefusal {
            return false
        }
        // Authentik checks the redirect URL before the code, and blames the client.
        if refusal?.code == "invalid_client", answer.error == "invalid_grant" {
            throw OpenIDError.provider(
                "the provider knows the client, but seems to refuse \(redirectURL.quotable); register exactly this redirect URL",
                field: "redirectURL")
        }
        return refusal == nil
    }

    /// Returns the address to which the browser goes.
    ///
    /// - Parameter scopes: those beside `openid`, `email` and `profile`.
    package func authorizationURL(for request: SignOnRequest, scopes: [String], at provider: ProviderMetadata) -> String
    {
        var all = ["openid", "email", "profile"]
        for scope in scopes where !all.contains(scope) { all.append(scope) }
        let query: Form = [
            ("response_type", "code"), ("client_id", id), ("redirect_uri", redirectURL),
            ("scope", all.joined(separator: " ")), ("state", request.state), ("nonce", request.nonce),
            ("code_challenge", request.challenge), ("code_challenge_method", "S256"),
        ]
        let endpoint = provider.authorizationEndpoint
        let separator = endpoint.contains("?") ? "&" : "?"
        return endpoint + separator + Self.encoded(query)
    }

    /// Exchanges a code for its ID token, and verifies that.
    ///
    /// - Parameters:
    ///   - audiences: those that the token may name beside this client.
    ///   - groupsClaim: UserInfo is asked if the token lacks this claim, or an email.
    package func redeem(
        _ code: String, of request: SignOnRequest, at provider: ProviderMetadata, trusting audiences: [String],
        groupsClaim: String
    ) async throws -> IDToken {
        let answer: TokenAnswer
        do {
            answer = try await askForToken(codeGrant(code, verifier: request.verifier), at: provider)
        } catch is ClientRefusal {
            throw Self.wrongClient
        }
        if let error = answer.error { throw OpenIDError.refused("the provider answers \(error.quotable) to the code") }
        guard let token = answer.idToken else {
            throw OpenIDError.provider("the provider sends no ID token; allow the client the scope openid")
        }
        // The keys are fetched each time, so a rotation holds at once. Only a code that the provider has accepted gets here.
        let current = try await keys(at: provider)
        let expected = IDToken.Expectation(
            issuer: provider.issuer, clientID: id, nonce: request.nonce, nowSeconds: Date().timeIntervalSince1970,
            audiences: audiences)
        var verified = try IDToken(token, signedBy: current, expecting: expected)
        guard !verified.mentions(groupsClaim) || !verified.hasEmail, let url = provider.userInfoURL,
            let accessToken = answer.accessToken
        else { return verified }
        let claims: ClaimValue
        do { claims = try await userInfo(at: url, by: accessToken) } catch is OpenIDError
            where verified.mentions(groupsClaim)
        {
            // The token has the groups, so go on without UserInfo. Its failure is an error only if the groups are missing,
            // because the person would then lose their roles.
            return verified
        }
        try verified.add(userInfo: claims)
        return verified
    }

    private func userInfo(at url: String, by accessToken: String) async throws -> ClaimValue {
        guard accessToken.utf8.allSatisfy({ $0 > 0x20 && $0 < 0x7F }) else {
            throw OpenIDError.provider("the provider sends an access token that no header can hold")
        }
        let answer = try await send(.GET, to: url, headers: ["Authorization": "Bearer \(accessToken)"], body: "")
        guard answer.status == 200, let claims = try? JSONDecoder().decode(ClaimValue.self, from: Data(answer.body))
        else {
            throw OpenIDError.provider(
                "\(url.quotable) answers HTTP \(answer.status) without plain JSON; put the groups into the ID token")
        }
        return claims
    }

    private func keys(at provider: ProviderMetadata) async throws -> KeySet {
        let json = try await fetch(provider.keysURL)
        return try KeySet(json: json)
    }

    private func codeGrant(_ code: String, verifier: String) -> Form {
        [
            ("grant_type", "authorization_code"), ("code", code), ("redirect_uri", redirectURL),
            ("code_verifier", verifier),
        ]
    }

    /// - Parameter isAllowedGrant: false if the client may lack this kind of grant, so that a bare refusal says nothing.
    private func askForToken(_ grant: Form, at provider: ProviderMetadata, isAllowedGrant: Bool = true) async throws
        -> TokenAnswer
    {
        var form = grant
        var headers: HTTPHeaders = ["Content-Type": "application/x-www-form-urlencoded"]
        if provider.takesSecretInBody {
            form.append(("client_id", id))
            form.append(("client_secret", secret))
        } else {
            // RFC 6749, section 2.3.1.
            let login = Data("\(Self.escaped(id)):\(Self.escaped(secret))".utf8)
            headers.add(name: "Authorization", value: "Basic " + login.base64EncodedString())
        }
        let answer = try await send(.POST, to: provider.tokenEndpoint, headers: headers, body: Self.encoded(form))
        let content = try? JSONDecoder().decode(TokenAnswer.self, from: Data(answer.body))
        if content?.error == "invalid_client" { throw ClientRefusal(code: content?.error) }
        if !isAllowedGrant { return content ?? TokenAnswer() }
        if answer.status == 401 { throw ClientRefusal(code: content?.error) }
        guard let content, answer.status == 200 || (answer.status / 100 == 4 && content.error != nil) else {
            throw OpenIDError.provider(
                "\(provider.tokenEndpoint.quotable) answers HTTP \(answer.status) without a token")
        }
        return content
    }

    private func fetch(_ address: String) async throws -> [UInt8] {
        let answer = try await send(.GET, to: address, headers: [:], body: "")
        guard answer.status == 200 else {
            throw OpenIDError.provider("\(address.quotable) answers HTTP \(answer.status); check the issuer's URL")
        }
        return answer.body
    }

    private func send(_ method: HTTPMethod, to address: String, headers: HTTPHeaders, body: String) async throws
        -> WebClient.Answer
    {
        guard let url = WebURL(address) else { throw OpenIDError.provider("\(address.quotable) is no URL") }
        let host = url.host.quotable
        do {
            let answer: WebClient.Answer? = try await within(.seconds(8)) {
                try await self.exchange(method, url, headers: headers, body: Array(body.utf8))
            }
            guard let answer else { throw WebClient.Failure.timedOut }
            return answer
        } catch WebClient.Failure.unreachable(let reason), WebClient.Failure.unacceptable(let reason) {
            throw OpenIDError.provider("\(host) cannot be reached: \(reason)")
        } catch WebClient.Failure.timedOut {
            throw OpenIDError.provider("\(host) does not answer in time")
        } catch let error as TLSError {
            let advice: String =
                authority == nil
                ? "for a private certificate, give its authority as PEM"
                : "check that the given authority has issued the provider's certificate, and for this host"
            throw OpenIDError.provider("\(host): \(error); \(advice)", field: "authority")
        } catch let error as ProxyError {
            throw OpenIDError.provider("\(host): \(error)")
        }
    }

    private func exchange(_ method: HTTPMethod, _ url: WebURL, headers: HTTPHeaders, body: [UInt8]) async throws
        -> WebClient.Answer
    {
        var all = headers
        all.add(name: "Accept", value: "application/json")
        all.add(name: "User-Agent", value: "megam-gateway")
        var answer = WebClient.Answer.empty
        try await web.stream(
            method, url, headers: all, body: body, patience: .seconds(8), onConnection: {},
            receive: { piece in try answer.append(piece, limitMebibytes: 1) })
        return answer
    }

    private static func encoded(_ form: Form) -> String {
        var pairs: [String] = []
        for (name, value) in form { pairs.append(name + "=" + escaped(value)) }
        return pairs.joined(separator: "&")
    }

    /// Foundation leaves only ASCII unescaped, whatever else the set has.
    private static func escaped(_ text: String) -> String {
        let plain = CharacterSet.alphanumerics.union(CharacterSet(charactersIn: "-._~"))
        return text.addingPercentEncoding(withAllowedCharacters: plain) ?? ""
    }
}

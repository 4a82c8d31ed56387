import Certificates
import Foundation
import LaunchRecords
import WebClient

/// Makes one attempt to register an account, or to get one certificate.
///
/// Its methods throw ``AcmeError``, `CertificateError` or `CancellationError`.
package struct AcmeClient {
    private static let nonceAttempts = 10
    /// The longest time for which an attempt waits for the service to decide, in all.
    private static let patience = Duration.seconds(300)

    private let link: AcmeLink
    private let key: PrivateKey
    private let directory: Directory
    private var account: String?
    private var nonce: String?
    private var waited = Duration.zero

    /// The address of the terms of service.
    package var terms: String? { directory.meta?.termsOfService }

    /// Reads the service's directory.
    ///
    /// - Parameter account: the address that ``register(contact:external:)`` has returned.
    package init(directory address: String, key: PrivateKey, account: String? = nil, link: AcmeLink) async throws {
        self.link = link
        self.key = key
        self.account = account
        let answer = try await link.send(Self.url(address), nil)
        guard answer.status == 200 else { throw Self.failure(answer, at: link.now()) }
        directory = try Self.decode(answer, from: address)
    }

    /// Agrees to the terms, and returns the account's address. A known key keeps its account, and gets the contact.
    package mutating func register(contact: String?, external: ExternalAccount?) async throws -> String {
        guard external != nil || directory.meta?.externalAccountRequired != true else {
            throw AcmeError(.refused, "it needs an external account; give --external-id and --external-key-file")
        }
        let contacts = JSONTree.array(contact.map { [.text("mailto:\($0)")] } ?? [])
        var fields: [String: JSONTree] = ["termsOfServiceAgreed": .truth(true), "contact": contacts]
        if let external {
            let header = ["alg": "HS256", "kid": external.id, "url": directory.newAccount].mapValues(JSONTree.text)
            fields["externalAccountBinding"] = .signed(key.publicKey.webKey, header: header) {
                webSignature(of: $0, sharedKey: external.key)
            }
        }
        account = nil
        let answer = try await post(directory.newAccount, .object(fields))
        let address = try Self.location(of: answer)
        account = address
        if answer.status == 200 { _ = try await post(address, .object(["contact": contacts])) }
        return address
    }

    /// Orders a certificate for a fresh key.
    package mutating func order(_ name: String) async throws -> ServerCredentials {
        guard let host = CertifiedHost(name), !host.isAddress else {
            throw AcmeError(.refused, "\(name) is no host name")
        }
        let identifier = JSONTree.object(["type": .text("dns"), "value": .text(host.text)])
        let created = try await post(directory.newOrder, .object(["identifiers": .array([identifier])]))
        let address = try Self.location(of: created)
        var order: Order = try Self.decode(created, from: address)
        for authorisation in (order.authorizations ?? []).prefix(4) { try await prove(authorisation) }
        if order.status == "pending" { order = try await poll(address, while: "pending") }
        let fresh = try PrivateKey()
        if order.status == "ready", let finalize = order.finalize {
            let request = try fresh.signingRequest(for: host).base64URL
            let answer = try await post(finalize, .object(["csr": .text(request)]))
            order = try await poll(address, while: "processing", after: answer)
        }
        guard order.status == "valid", let download = order.certificate else {
            throw AcmeError(.refused, order.error?.text ?? "the order has ended as \(order.status)")
        }
        let chain = String(decoding: try await post(download, nil).body, as: UTF8.self)
        guard let credentials = try? ServerCredentials(pem: chain + "\n" + fresh.pem),
            credentials.hosts.contains(host.text)
        else { throw AcmeError(.refused, "its certificate is not a usable one for the ordered name and key") }
        return credentials
    }

    /// Has the service verify the host, unless it still counts an earlier proof.
    private mutating func prove(_ address: String) async throws {
        var authorisation: Authorisation = try Self.decode(await post(address, nil), from: address)
        if authorisation.status == "pending" {
            guard let challenge = authorisation.challenges?.first(where: { $0.type == "http-01" }),
                let url = challenge.url
            else { throw AcmeError(.refused, "it offers no HTTP-01 challenge for this name") }
            // An interrupted attempt may have begun the challenge.
            if challenge.status != "processing" { _ = try await post(url, .object([:])) }
            authorisation = try await poll(address, while: "pending")
        }
        guard authorisation.status != "valid" else { return }
        let problem = authorisation.challenges?.compactMap(\.error).first
        throw AcmeError(.challengeFailed, problem?.text ?? "the authorisation is \(authorisation.status)")
    }

    private mutating func poll<Value: Polled>(
        _ address: String, while status: String, after first: AcmeLink.Answer? = nil
    ) async throws -> Value {
        var answer = if let first { first } else { try await post(address, nil) }
        var pause = Duration.milliseconds(250)
        while true {
            let value: Value = try Self.decode(answer, from: address)
            guard value.status == status else { return value }
            let asked = answer.retryAfterSeconds(at: link.now())
            let next = max(pause, .seconds(asked ?? 0))
            waited += next
            guard waited <= Self.patience else {
                throw AcmeError(.unreachable, "it has not decided within five minutes", retryAfterSeconds: asked)
            }
            try await link.sleep(next)
            pause = min(pause * 2, .seconds(5))
            answer = try await post(address, nil)
        }
    }

    /// Sends a signed request, and sends it again while the service rejects its nonce (RFC 8555, 6.5).
    private mutating func post(_ address: String, _ payload: JSONTree?) async throws -> AcmeLink.Answer {
        let url = try Self.url(address)
        var attempts = 0
        while true {
            var header = ["alg": "ES256", "nonce": try await takeNonce(), "url": address].mapValues(JSONTree.text)
            header[account == nil ? "jwk" : "kid"] = account.map(JSONTree.text) ?? key.publicKey.webKey
            let body = try JSONTree.signed(payload, header: header) { [key] in try key.webSignature(of: $0) }
            let answer = try await link.send(url, body.json)
            nonce = answer.headers["replay-nonce"]
            if (200..<300).contains(answer.status) { return answer }
            attempts += 1
            guard Self.problem(in: answer)?.code == "badNonce", attempts < Self.nonceAttempts else {
                var failure = Self.failure(answer, at: link.now())
                // This is the answer to a deactivated account (RFC 8555, 7.3.6), but it may also be about a name.
                guard Self.problem(in: answer)?.code == "unauthorized" else { throw failure }
                if address == directory.newAccount || address == account { failure.kind = .accountUnknown }
                if address == directory.newOrder, let account {
                    do { _ = try await post(account, nil) } catch let own as AcmeError where own.kind == .accountUnknown
                    {
                        throw own
                    } catch {}
                }
                throw failure
            }
        }
    }

    private mutating func takeNonce() async throws -> String {
        if let nonce = nonce.take() { return nonce }
        let answer = try await link.send(Self.url(directory.newNonce), nil)
        guard let fresh = answer.headers["replay-nonce"] else { throw Self.failure(answer, at: link.now()) }
        return fresh
    }

    private static func url(_ address: String) throws -> WebURL {
        guard let url = WebURL(address), url.isSecure else {
            throw AcmeError(.unreachable, "it names an address that is no https URL")
        }
        return url
    }

    private static func location(of answer: AcmeLink.Answer) throws -> String {
        guard let address = answer.headers["location"], address.utf8.count <= 1_000 else {
            throw AcmeError(.unreachable, "its answer has no usable Location")
        }
        return address
    }

    private static func decode<Value: Decodable>(_ answer: AcmeLink.Answer, from address: String) throws -> Value {
        guard let value = try? JSONDecoder().decode(Value.self, from: Data(answer.body)) else {
            throw AcmeError(.unreachable, "the answer of \(address) is not ACME")
        }
        return value
    }

    private static func problem(in answer: AcmeLink.Answer) -> Problem? { try? decode(answer, from: "") }

    private static func failure(_ answer: AcmeLink.Answer, at now: Date) -> AcmeError {
        let problem = problem(in: answer).flatMap { $0.type == nil ? nil : $0 }
        let kind: AcmeError.Kind =
            switch (problem?.code, answer.status) {
            case ("rateLimited", _), (_, 429): .rateLimited
            case ("accountDoesNotExist", _): .accountUnknown
            case (nil, _), (_, 500...): .unreachable
            default: .refused
            }
        let detail = problem?.text ?? "it answers with HTTP \(answer.status), and not as ACME"
        return AcmeError(kind, detail, retryAfterSeconds: answer.retryAfterSeconds(at: now))
    }
}

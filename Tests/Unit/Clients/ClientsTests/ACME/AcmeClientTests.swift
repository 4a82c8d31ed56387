import Certificates
import Foundation
import SeededRandom
import Synchronization
import Testing

@testable import ACME

/// A service that answers from a script. pebble checks the signatures, in test_route_certificates.py.
private final class Service: Sendable {
    struct State {
        /// These answers come before the usual one of their path.
        var scripted: [String: [AcmeLink.Answer]] = [:]
        var calls: [String] = []
        var pauses: [Duration] = []
        var isProven = false
        var chain = ""
        var nonces = 0
        var damage: SplitMix64?
    }

    static let base = "https://acme.invalid/"
    let state = Mutex(State())
    let authority: Authority

    init() throws { authority = try Authority(at: Date()) }

    func script(_ path: String, _ status: Int, _ body: String, times: Int = 1, retryAfter: String? = nil) {
        var answer = AcmeLink.Answer(status: status, body: Array(body.utf8))
        answer.headers["retry-after"] = retryAfter
        state.withLock { $0.scripted[path, default: []] += Array(repeating: answer, count: times) }
    }

    func order() async throws -> ServerCredentials {
        var client = try await client()
        return try await client.order("shop.test")
    }

    func client() async throws -> AcmeClient {
        let link = AcmeLink(
            send: { url, body in
                let path = String(url.description.dropFirst(Self.base.count))
                return try self.state.withLock { try self.answer(path, body, &$0) }
            }, sleep: { pause in self.state.withLock { $0.pauses.append(pause) } },
            now: { Date(timeIntervalSince1970: 1_445_412_480) })
        return try await AcmeClient(
            directory: Self.base + "dir", key: PrivateKey(), account: Self.base + "me", link: link)
    }

    private func field(_ name: String, of json: [UInt8]) throws -> String {
        try #require((JSONSerialization.jsonObject(with: Data(json)) as? [String: Any])?[name] as? String)
    }

    private func decoded(_ name: String, of json: [UInt8]) throws -> [UInt8] {
        try #require(ExternalAccount(id: "", key: field(name, of: json))).key
    }

    private func answer(_ path: String, _ body: [UInt8]?, _ state: inout State) throws -> AcmeLink.Answer {
        state.calls.append(path)
        if let body { #expect(try field("nonce", of: decoded("protected", of: body)) == "\(state.nonces)") }
        var answer: AcmeLink.Answer
        if state.scripted[path]?.isEmpty == false, let scripted = state.scripted[path]?.removeFirst() {
            answer = scripted
        } else {
            let text = try usualAnswer(path, body ?? [], &state).replacing("@", with: Self.base)
            answer = AcmeLink.Answer(status: 200, body: Array(text.utf8))
        }
        if let index = state.damage?.next(below: 6 * answer.body.count + 1), index < answer.body.count {
            answer.body.remove(at: index)
        }
        state.nonces += 1
        answer.headers["replay-nonce"] = "\(state.nonces)"
        answer.headers["location"] = Self.base + "order"
        return answer
    }

    private func usualAnswer(_ path: String, _ body: [UInt8], _ state: inout State) throws -> String {
        switch path {
        case "dir": return #"{"newNonce": "@nonce", "newAccount": "@account", "newOrder": "@new"}"#
        case "challenge": state.isProven = true
        case "authorisation":
            let challenges = #"[{"type": "dns-01", "url": "@wrong"}, {"type": "http-01", "url": "@challenge"}]"#
            return #"{"status": "\#(state.isProven ? "valid" : "pending")", "challenges": \#(challenges)}"#
        case "finalize":
            let request = try decoded("csr", of: decoded("payload", of: body))
            let start = try #require(request.firstRange(of: [0x30, 0x59, 0x30, 0x13] as [UInt8])).lowerBound
            let key = try PublicKey(der: Array(request[start...].prefix(91)))
            let hosts = CertifiedHost.list(["shop.test"])
            state.chain = try authority.issue(for: key, identity: nil, hosts: hosts, lifetime: 60, at: Date()).pem
            return #"{"status": "processing"}"#
        case "chain": return state.chain
        default: break
        }
        let status = !state.chain.isEmpty ? "valid" : state.isProven ? "ready" : "pending"
        return """
            {"status": "\(status)", "authorizations": ["@authorisation"], "finalize": "@finalize", "certificate": "@chain"}
            """
    }
}

@Suite struct AcmeClientTests {
    private let service: Service

    init() throws { service = try Service() }

    private func problem(_ code: String) -> String {
        #"{"type": "urn:ietf:params:acme:error:\#(code)", "detail": "no"}"#
    }
    private func failure() async -> AcmeError? { await #expect(throws: AcmeError.self) { try await service.order() } }

    @Test func anOrderSurvivesBadNoncesAndWaitsAsLongAsItIsTold() async throws {
        service.script("new", 400, problem("badNonce"), times: 3)
        service.script("order", 200, #"{"status": "pending"}"#, retryAfter: "7")
        #expect(try await service.order().hosts == ["shop.test"])
        let (calls, pauses) = service.state.withLock { ($0.calls, $0.pauses) }
        #expect(calls.count { $0 == "new" } == 4 && calls.count { $0 == "nonce" } == 1 && pauses.first == .seconds(7))
    }

    @Test func aReusedAuthorisationGetsNoChallenge() async throws {
        service.state.withLock { $0.isProven = true }
        _ = try await service.order()
        #expect(service.state.withLock { !$0.calls.contains("challenge") })
    }

    @Test(arguments: [("90", 90), ("Wed, 21 Oct 2015 08:28:00 GMT", 3_600), ("99999999999", 604_800), ("soon", nil)])
    func aRateLimitCarriesItsPause(header: String, seconds: Int?) async {
        service.script("new", 429, problem("rateLimited"), retryAfter: header)
        #expect(await failure() == AcmeError(.rateLimited, "no (rateLimited)", retryAfterSeconds: seconds))
    }

    @Test func eachFailureHasItsKind() async throws {
        service.script("dir", 200, "<html>")
        #expect(await failure()?.kind == .unreachable)
        service.script("dir", 200, #"{"newNonce": "http://acme.invalid/", "newAccount": "", "newOrder": "http://x/"}"#)
        #expect(await failure()?.detail.contains("no https") == true)
        service.script("new", 400, problem("accountDoesNotExist"))
        #expect(await failure()?.kind == .accountUnknown)
        service.script("new", 403, problem("unauthorized"), times: 2)
        service.script("me", 200, "{}")
        #expect(await failure()?.kind == .refused)
        service.script("me", 403, problem("unauthorized"))
        #expect(await failure()?.kind == .accountUnknown)
        service.script("new", 400, problem("badNonce"), times: 10)
        #expect(await failure()?.kind == .refused)
        let challenge = #"{"type": "http-01", "error": \#(problem("connection"))}"#
        service.script("authorisation", 200, #"{"status": "invalid", "challenges": [\#(challenge)]}"#)
        #expect(await failure() == AcmeError(.challengeFailed, "no (connection)"))
        service.script("chain", 200, service.authority.certificate.pem)
        #expect(await failure()?.detail.contains("ordered name and key") == true)
        service.script("new", 200, #"{"status": "pending"}"#)
        service.script("order", 200, #"{"status": "pending"}"#, times: 100)
        #expect(await failure()?.detail.contains("five minutes") == true)
    }

    @Test(arguments: 1...30 as ClosedRange<UInt64>) func damagedAnswersEndTheAttempt(seed: UInt64) async {
        service.state.withLock { $0.damage = SplitMix64(seed: seed) }
        do { #expect(try await service.order().hosts == ["shop.test"]) } catch { #expect(error is AcmeError) }
    }
}

import Testing

@testable import WebClient

struct ProxyRulesTests {
    private func proxy(for text: String, _ environment: [String: String]) throws -> String? {
        let url = try #require(WebURL(text))
        return try ProxyRules(environment: environment).proxy(for: url)?.hostAndPort
    }

    @Test func eachSchemeHasItsVariableAndLowerCaseWins() throws {
        let environment = ["https_proxy": "a:1", "HTTPS_PROXY": "b:2", "http_proxy": "", "HTTP_PROXY": "http://c:3/"]
        #expect(try proxy(for: "https://x.test", environment) == "a:1")
        #expect(try proxy(for: "http://x.test", environment) == "c:3")
        #expect(try proxy(for: "https://x.test", ["http_proxy": "a:1"]) == nil)
        #expect(try proxy(for: "http://x.test", ["HTTP_PROXY": "a:1", "REQUEST_METHOD": "GET"]) == nil)
    }

    @Test func defaultPortsAreThoseOfCurl() throws {
        #expect(try proxy(for: "https://x.test", ["https_proxy": "a"]) == "a:1080")
        #expect(try proxy(for: "https://x.test", ["https_proxy": "https://a"]) == "a:443")
    }

    @Test func plainHTTPToLoopbackStaysOnTheMachine() throws {
        let environment = ["http_proxy": "a:1", "https_proxy": "a:1"]
        #expect(try proxy(for: "http://localhost:9000", environment) == nil)
        #expect(try proxy(for: "http://[::1]:9000", environment) == nil)
        #expect(try proxy(for: "https://localhost:9000", environment) == "a:1")
    }

    private static let exceptions: [(String, String, Bool)] = [
        ("*", "x.test", true), ("a,*", "x.test", false), ("x.test", "x.test:8443", true), (".X.test", "x.TEST.", true),
        ("a, x.test", "www.x.test", true), ("x.test", "ax.test", false), ("www.x.test", "x.test", false),
        (",.", "x.test", false), ("10.0.0.0/8", "10.1.2.3", true), ("10.0.0.0/8", "11.1.2.3", false),
        ("2.3", "10.1.2.3", false), ("fd00::/8", "[fd00::1]", true), ("[::1]", "[::1]", true),
    ]

    @Test(arguments: exceptions)
    func noProxyListsDomainsAndRanges(list: String, host: String, isDirect: Bool) throws {
        let chosen = try proxy(for: "https://\(host)", ["HTTPS_PROXY": "a:1", "NO_PROXY": list])
        #expect((chosen == nil) == isDirect)
    }

    @Test(arguments: ["socks5://me:secret@a:1", "me:secret@a:99999", "http://me:secret word@a:1"])
    func aBadValueFailsOnlyTheRequestsThatNeedIt(value: String) throws {
        let environment = ["HTTPS_PROXY": value, "no_proxy": "near.test"]
        let error = try #require(throws: ProxyError.self) { try proxy(for: "https://x.test", environment) }
        #expect(error.description.hasPrefix("HTTPS_PROXY ") && !error.description.contains("secret"))
        #expect(try proxy(for: "https://near.test", environment) == nil)
    }
}

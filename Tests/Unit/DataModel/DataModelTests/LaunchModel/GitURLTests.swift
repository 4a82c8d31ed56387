import LaunchModel
import Testing

@Suite struct GitURLTests {
    @Test(arguments: [
        "https://example.com/acme/shop.git", "http://10.0.0.1:3000/shop", "ssh://git@example.com:2222/acme/shop.git",
        "git@example.com:acme/shop.git", "git@example.com:/srv/shop.git",
    ])
    func anAddressKeepsItsSpelling(text: String) {
        #expect(GitURL(text)?.description == text)
    }

    @Test(arguments: [
        "", "-x", "--upload-pack=x", "a@-oX:y", "-a@example.com:y", "git@example.com:-x", "ssh://git@-oX/y",
        "https://me:secret@example.com/a", "https://me@example.com/a", "ssh://me:secret@example.com/a",
        "file:///etc", "ext::sh", "git://example.com/a", "/srv/a.git", "https://example.com/a b",
        "https://example.com/a/../b", "https://example.com/$(x)", "https://example.com:0/a", "https://example.com/a\n",
    ])
    func anOptionACommandOrAPasswordIsNoAddress(text: String) {
        #expect(GitURL(text) == nil)
    }

    @Test func plainHTTPTakesATokenOnlyWithinAPrivateNetwork() {
        #expect(GitURL("http://127.0.0.1:3000/a")?.mayCarryToken == true)
        #expect(GitURL("http://192.168.1.2/a")?.mayCarryToken == true)
        #expect(GitURL("http://example.com/a")?.mayCarryToken == false)
    }

    @Test func aRelativeSubmoduleStartsAtItsParent() {
        func resolved(_ text: String, from parent: String) -> String? {
            GitURL(parent)?.resolving(submodule: text)?.description
        }
        #expect(resolved("../lib.git", from: "https://a.test:8443/acme/shop.git") == "https://a.test:8443/acme/lib.git")
        #expect(resolved("./lib", from: "https://a.test/shop") == "https://a.test/shop/lib")
        #expect(resolved("../../other/lib", from: "git@a.test:acme/shop.git") == "git@a.test:other/lib")
        #expect(resolved("../lib.git", from: "git@a.test:/srv/shop.git") == "git@a.test:/srv/lib.git")
        #expect(resolved("../../../b.test/lib", from: "https://a.test/acme/shop") == nil)
        #expect(resolved("../../-x", from: "git@a.test:acme/shop") == nil)
        #expect(resolved("file:///etc", from: "https://a.test/acme/shop") == nil)
    }

    @Test func onlyTheHostOfTheSourceGetsItsLogin() throws {
        let cases: [(given: String, source: String, url: String, takesLogin: Bool)] = [
            ("git@a.test:acme/lib.git", "https://a.test:8443/shop", "https://a.test:8443/acme/lib.git", true),
            ("http://a.test/lib", "https://a.test/shop", "https://a.test/lib", true),
            ("https://a.test/acme/lib", "git@a.test:shop", "git@a.test:acme/lib", true),
            ("me@a.test:lib", "ssh://git@a.test:2222/shop", "ssh://git@a.test:2222/lib", true),
            ("ssh://git@a.test/srv/lib", "git@a.test:shop", "ssh://git@a.test/srv/lib", true),
            ("https://a.test:9000/lib", "https://a.test/shop", "https://a.test:9000/lib", false),
            ("https://b.test/lib", "https://a.test/shop", "https://b.test/lib", false),
            ("https://a.test.b.test/lib", "https://a.test/shop", "https://a.test.b.test/lib", false),
            ("ssh://git@b.test:2222/lib", "git@a.test:shop", "https://b.test/lib", false),
        ]
        for each in cases {
            let given = try #require(GitURL(each.given))
            let way = given.reached(from: GitURL(each.source))
            #expect(way.url.description == each.url)
            #expect(way.takesLogin == each.takesLogin, "\(each.given)")
        }
    }

    @Test func aBuildContextNamesARefAndAFolder() throws {
        let whole = try #require(GitContext("git@a.test:acme/shop.git#release/1:web/./app/"))
        #expect(whole.url.description == "git@a.test:acme/shop.git")
        #expect(whole.folder == "web/app")
        #expect(whole.choices == [GitChoice.branch("release/1"), GitChoice.tags("release/1")])
        let plain = try #require(GitContext("https://a.test/shop.git"))
        #expect(plain.folder == ".")
        #expect(plain.choices == [GitChoice.defaultBranch])
        let pinned = try #require(GitContext("https://a.test/shop.git#" + String(repeating: "a", count: 40)))
        #expect(pinned.choices.isEmpty)
        for text in ["web", "https://a.test/shop.git#main:../x", "https://a.test/shop.git#v*", "file:///a#main"] {
            #expect(GitContext(text) == nil, "\(text)")
        }
    }

    @Test func anAgentDoesNotGetTheSecretOfTheWebhook() throws {
        var login = GitLogin()
        login.token = "token"
        login.hookSecret = "secret"
        let sent = GitCall(.look(url: "https://a.test/shop", choice: .defaultBranch), for: "acme", login: login)
        let received = try GitCall(json: sent.json)
        #expect(received.work == sent.work)
        #expect(received.login?.token == "token")
        #expect(received.login?.hookSecret == nil)
    }
}

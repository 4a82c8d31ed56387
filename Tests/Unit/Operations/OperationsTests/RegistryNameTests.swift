import LaunchModel
import Operations
import SeededRandom
import Testing

@Suite struct RegistryNameTests {
    @Test(arguments: ["Docker.io", "https://index.docker.io/v1/", "registry-1.docker.io", "hub.docker.com"])
    func dockerHubHasOneName(text: String) throws {
        #expect(try RegistryName(text).description == "docker.io")
    }

    @Test(arguments: ["", "team", "ada:word@ghcr.io", "ghcr.io/team/app:1", "a.b:70000", "a.b/../c", "ftp://a.b"])
    func otherTextsAreRefused(text: String) {
        #expect(throws: OperationError.self) { try RegistryName(text) }
    }

    @Test func theNarrowestLoginServesAndNoneServesALongerName() {
        var logins = RegistryLogins()
        logins.entries = ["docker.io", "a.io/team", "a.io"].map {
            .init(RegistryCredentials(registry: $0, user: "u", password: "p"), time: .now, by: nil)
        }
        let images = [
            "nginx", "index.docker.io/x/y", "a.io/team/app:1", "a.io/teams/app", "a.io.example/x", "a.io:1/x",
        ]
        let found = images.map { logins.login(for: ImageName($0))?.registry }
        #expect(found == ["docker.io", "docker.io", "a.io/team", "a.io", nil, nil])
    }

    @Test func everyAcceptedNameReadsBackAndCoversItsImages() throws {
        let pieces = ["a", "B.io", ".", "/", "/", ":", "80", "https://", "v2", "@", "é", "-", "index.docker.io", "\0"]
        var random = SplitMix64(seed: 1)
        for _ in 0..<5_000 {
            let text = (0..<random.next(below: 7)).map { _ in pieces[random.next(below: pieces.count)] }.joined()
            guard let name = try? RegistryName(text) else { continue }
            #expect(try RegistryName(name.description) == name)
            #expect(
                RegistryCredentials(registry: name.description, user: "", password: "").covers(ImageName("\(name)/x")))
        }
    }
}

import ComposeFile
import Testing

private let plain = "services: {app: {image: box}}"

private func translate(_ text: String, files: [String: String] = [:], overlays: [String] = []) throws -> ComposeFile {
    var around = ComposeFile.Surroundings()
    around.read = { files[$0].map { Array($0.utf8) } }
    around.overlays = overlays
    return try ComposeFile(Array(text.utf8), file: "compose.yaml", name: "shop", inputs: [:], in: around)
}

@Suite struct ComposeProjectTests {
    @Test func aListOfFilesInDotenvWarnsUnlessThoseAreRead() throws {
        let files = [
            ".env": "COMPOSE_FILE=./compose.yaml:live.yaml", "live.yaml": plain, "compose.override.yaml": plain,
        ]
        let ignored = try translate(plain, files: files, overlays: ["compose.override.yaml"]).warnings
        #expect(ignored.count == 1 && ignored[0].text.hasSuffix("megam deploy compose.yaml -f live.yaml"))
        #expect(try translate(plain, files: files, overlays: ["live.yaml"]).warnings.isEmpty)
    }

    @Test func aVariableOfComposeWarnsUnlessItHasAnEffect() throws {
        let lines = "COMPOSE_PROFILES=a\nCOMPOSE_TAG=1\nCOMPOSE_MENU=0\nCOMPOSE_NEXT_YEAR=1"
        let warnings = try translate("services: {app: {image: 'box:${COMPOSE_TAG}'}}", files: [".env": lines]).warnings
        #expect(warnings.map(\.line) == [3, 4])
    }

    /// Returns our own form of the service `app` with a later file's keys over its own.
    private func merging(_ later: String, over first: String, reading: Int = 4) throws -> String {
        let top = "networks: {back: }, configs: {one: {content: first}, two: {content: second}}"
        let text = "{services: {app: {image: box, \(first)}, db: {image: box}}, \(top)}"
        var around = ComposeFile.Surroundings()
        around.read = { $0 == "later.yaml" ? Array("services: {app: {\(later)}}".utf8) : nil }
        around.overlays = ["later.yaml"]
        around.reading = reading
        let file = try ComposeFile(Array(text.utf8), file: "compose.yaml", name: "shop", inputs: [:], in: around)
        if let error = file.errors.first { throw error }
        return file.converted().text
    }

    @Test(arguments: [
        ("command: serve", "command: null", "user: ''"),
        ("entrypoint: serve", "entrypoint: null", "user: ''"),
        ("networks: {back: {aliases: [api]}}", "networks: [back]", "networks: {back: {aliases: [api]}}"),
        ("devices: ['/dev/a:/dev/disk']", "devices: ['/dev/b:/dev/disk:r']", "devices: ['/dev/b:/dev/disk:r']"),
        (
            "configs: [{source: one, target: /c, uid: '7'}]", "configs: [{source: two, target: /c}]",
            "configs: [{source: two, target: /c}]"
        ),
    ])
    func aLaterFileIsMergedAsInComposeUnlessAnEarlierReleaseHasReadIt(first: String, later: String, whole: String)
        throws
    {
        #expect(try merging(later, over: first) == merging("", over: whole))
        #expect(try merging(later, over: first, reading: 3) != merging("", over: whole))
    }

    @Test func aHostKeepsAllItsAddressesInAMerge() throws {
        let merged: String = try merging(
            "extra_hosts: [db=192.0.2.3]", over: "extra_hosts: {mail: [192.0.2.1, 192.0.2.2]}")
        #expect(["mail:192.0.2.1", "mail:192.0.2.2", "db:192.0.2.3"].allSatisfy { merged.contains($0) })
    }

    @Test func anEmptyDockerfileIsTheUsualOne() throws {
        let file = try translate("services: {app: {build: {context: ., dockerfile: '${RECIPE:-}'}}}")
        #expect(file.errors.isEmpty && !file.converted().text.contains("dockerfile"))
    }

    @Test func aServiceMayExtendOneWithoutKeys() throws {
        let text = "services: {app: {image: box, extends: {file: bases.yaml, service: usual}}}"
        let file = try translate(text, files: ["bases.yaml": "services:\n  usual:\n"])
        #expect(file.errors.isEmpty && file.converted().text.contains("box"))
    }
}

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

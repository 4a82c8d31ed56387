import Bundles
import LaunchModel
import Testing

@testable import AssemblySources

@Suite struct ProjectFileTests {
    private static let ownForm = "components:\n  web: {command: x}\n"

    private func tree(_ files: [String: String]) -> FileTree {
        var tree = FileTree()
        for (path, text) in files { tree.contents[path] = .file(Array(text.utf8), isExecutable: false) }
        return tree
    }

    private func chosen(_ files: [String: String]) -> String? {
        SourceFile.projectFile(among: tree(files).templateFiles(in: ""))
    }

    @Test func aFileThatDescribesTheProjectWinsOverTheDockerfile() {
        #expect(chosen(["Dockerfile": "", "compose.yaml": "", "megam.yaml": ""]) == "compose.yaml")
        #expect(chosen(["Dockerfile": "", "megam.yaml": "broken: ["]) == "megam.yaml")
        #expect(chosen(["Dockerfile": "", "shop.yaml": Self.ownForm, "mkdocs.yml": "nav: []"]) == "shop.yaml")
        #expect(chosen(["Dockerfile": "", "stack.yml": "services:\n  web: {image: a}\n"]) == "stack.yml")
    }

    @Test func theFilesOfOtherToolsDoNotCount() {
        #expect(chosen(["Dockerfile": "", "openapi.yaml": "openapi: 3.1.0\ncomponents: {}\n"]) == "Dockerfile")
        #expect(chosen(["Dockerfile": "", "pnpm-lock.yaml": "a:\n  styled-components: 1\n"]) == "Dockerfile")
        #expect(chosen(["mkdocs.yml": "nav: []"]) == nil)
    }

    @Test func nothingIsGuessedAmongSeveralFilesOrForATemplate() {
        #expect(chosen(["Dockerfile": "", "a.yaml": Self.ownForm, "b.yaml": Self.ownForm]) == nil)
        #expect(chosen(["Dockerfile": "", "a.yaml": "tosca_definitions_version: tosca_simple_yaml_1_3\n"]) == nil)
    }

    @Test func theFirstTCPPortOfTheLastStageIsFound() {
        let cases: [(dockerfile: String, port: Int?)] = [
            ("FROM a\nEXPOSE 8000 9000\nEXPOSE 1", 8_000),
            ("from a\r\nexpose 53/udp \\\r\n# a comment\r\n  80/TCP\r\n", 80),
            ("FROM a AS tools\nEXPOSE 1\nFROM b\n", nil),
            ("FROM --platform=linux/amd64 a AS Base\nEXPOSE 3000\nFROM base\nEXPOSE 4000", 3_000),
            ("FROM a\nENV A=b PORT=\"5000\"\nEXPOSE $PORT", 5_000),
            ("FROM a\nENV PORT 5001\nEXPOSE ${PORT}/tcp", 5_001),
            ("ARG PORT=5002\nFROM a\nARG PORT\nEXPOSE $PORT", 5_002),
            ("FROM a\nEXPOSE ${PORT:-5003}", 5_003),
            ("FROM a\nEXPOSE 7000-7010", 7_000),
            ("FROM a\nEXPOSE 80\nRUN python3 <<'END'\nfrom os import path\nEND\n", 80),
            ("FROM\nENV\n# EXPOSE 80\nEXPOSE\nEXPOSE $UNSET 0 70000 -1 ${ ${} 99999999999999999999", nil),
        ]
        for (dockerfile, port) in cases { #expect(ExposedPort.first(in: dockerfile) == port, "\(dockerfile)") }
    }

    @Test(arguments: [true, false]) func aDockerfileBecomesOneServiceWithARouteOrAWarning(exposes: Bool) throws {
        let dockerfile = exposes ? "FROM a\nEXPOSE 8000\n" : "FROM a\n"
        let files = tree(["Dockerfile": dockerfile, ".env": "WORD=hello\n", ".dockerignore": ".env\n"])
        let source = try SourceFile(dockerfile: Array(dockerfile.utf8), at: "Dockerfile", in: files)
        let loaded = try source.load(name: "shop", inputs: [:])
        let names: [String] = loaded.specification.components.map(\.name)
        #expect(names == ["web"])
        #expect(loaded.specification.routes.count == (exposes ? 1 : 0))
        let warns = loaded.warnings.contains { $0.contains("EXPOSE") }
        #expect(warns == !exposes)
    }

    @Test func eachUseOfAFolderIsAdvisedItsOwnIgnoreFile() {
        let text = "name: shop\ncomponents:\n  web: {build: .}\n  job: {command: x, files: .}\n"
        let files = tree(["megam.yaml": text, "Dockerfile": "FROM a\n", ".env": "WORD=hello\n"])
        let source = SourceFile(
            bytes: Array(text.utf8), shownName: "megam.yaml", form: .assembly(path: "megam.yaml"), tree: files)
        let result = source.check(name: nil, inputs: [:])
        let ofBuild: String = result.warnings.first { $0.element == "components.web.build" }?.text ?? ""
        let ofFiles: String = result.warnings.first { $0.element == "components.job.files" }?.text ?? ""
        #expect(ofBuild.contains(".dockerignore"), "\(result)")
        #expect(ofFiles.contains(".megamignore"), "\(result)")
    }

    @Test func aCheckOfADockerfileCitesOnlyThatFile() throws {
        let files = tree(["Dockerfile": "FROM a\n", ".env": "WORD=hello\n"])
        let source = try SourceFile(dockerfile: Array("FROM a\n".utf8), at: "Dockerfile", in: files)
        let result = source.check(name: "shop", inputs: [:])
        #expect(result.valid && result.file == "Dockerfile")
        let cited = Set(result.warnings.map(\.file))
        #expect(cited == ["Dockerfile"])
        let advice: String = result.warnings.first { $0.text.contains(".dockerignore") }?.message ?? ""
        #expect(advice.hasPrefix("Dockerfile: services.web.build: the folder holds .env"))
    }
}

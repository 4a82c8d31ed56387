import Bundles
import LaunchModel
import Operations
import Testing

@testable import AssemblySources

@Suite struct CommitReadingTests {
    private func commit(_ files: [String: String], links: [String: String] = [:]) throws -> FetchedCommit {
        var entries: [BundleEntry] = []
        for (path, text) in files {
            entries.append(BundleEntry(path: path, content: .file(Array(text.utf8), isExecutable: false)))
        }
        for (path, target) in links { entries.append(BundleEntry(path: path, content: .link(target))) }
        let head = GitCommit(id: String(repeating: "a", count: 40), ref: "refs/heads/main")
        return FetchedCommit(commit: head, files: try PackedBundle(entries: entries), warnings: ["of the commit"])
    }

    private func app(files: String) -> String { "components:\n  web: {command: [run], files: \(files)}\n" }

    private func read(_ files: [String: String], folder: String? = nil, file: String? = nil) async throws
        -> Excerpt.Reading
    {
        try await commit(files).read(folder: folder, file: file, name: "shop")
    }

    /// Returns an empty text if the reading succeeds.
    private func complaint(_ files: [String: String], folder: String? = nil, file: String? = nil) async throws -> String
    {
        do { _ = try await read(files, folder: folder, file: file) } catch let error as SourceError {
            return error.errors.map(\.message).joined(separator: "\n")
        }
        return ""
    }

    private func paths(in reading: Excerpt.Reading) throws -> [String] {
        var found: [String] = []
        for bundle in reading.bundles { found += try bundle.files().map(\.path) }
        return found.sorted()
    }

    @Test func aProjectInAFolderReachesTheRestOfTheCommit() async throws {
        let files = ["apps/shop/megam.yaml": app(files: "../../shared"), "shared/a": "a", "megam.yaml": "broken: ["]
        let fetched = try commit(files, links: ["current": "apps/shop"])
        for folder in ["apps/shop", "./apps/shop/", "current"] {
            let reading = try await fetched.read(folder: folder, file: nil, name: "shop")
            let packed = try paths(in: reading)
            #expect(packed == ["a"])
            #expect(reading.warnings.first == "of the commit")
        }
    }

    @Test func theProjectIsFoundAsInAFolderOnDisk() async throws {
        let compose = "services:\n  web: {image: web}\n"
        let files = [
            "a/compose.yaml": compose, "a/compose.override.yaml": compose, "b/Dockerfile": "FROM x\nEXPOSE 80",
        ]
        let merged = try await read(files, folder: "a")
        #expect(merged.excerpt.compose?.overlays == ["compose.override.yaml"])
        let named = try await read(files, folder: "a", file: "compose.yaml")
        #expect(named.excerpt.compose?.overlays == nil)
        let implied = try await read(files, folder: "b")
        let packed = try paths(in: implied)
        #expect(packed == ["Dockerfile"])
    }

    @Test func aCommitWithARefusedListBringsItsUsualFilesToo() async throws {
        let files = [
            "a/compose.yaml": "services: {web: {image: web}}", "a/.env": "COMPOSE_FILE=live/compose.yaml",
            "a/live/compose.yaml": "services: {web: {image: web, gpus: all}}",
        ]
        let excerpt: Excerpt = try await read(files, folder: "a").excerpt
        #expect(excerpt.fileName == "a/compose.yaml" && excerpt.newer?.fileName == "a/live/compose.yaml")
    }

    @Test func aMissingProjectNamesTheFlagThatFixesIt() async throws {
        let files = ["shop/megam.yaml": app(files: ".")]
        // The folder around everything is not taken off, as it is for an archive.
        let atRoot = try await complaint(files)
        #expect(atRoot.contains("--folder or --file"))
        for folder in ["other", "..", "shop/megam.yaml"] {
            let said = try await complaint(files, folder: folder)
            #expect(said.contains("correct --folder"))
        }
        let withoutFile = try await complaint(files, folder: "shop", file: "../../megam.yaml")
        #expect(withoutFile.contains("correct --file"))
    }

    @Test func nothingOutsideTheCommitExists() async throws {
        for path in ["..", "../..", "/etc"] {
            let said = try await complaint(["megam.yaml": app(files: path)])
            #expect(said.contains("is not in the commit"), "\(path)")
        }
        // Settings may stand in for a missing file, so only the deployment refuses it.
        let reading = try await read(["compose.yaml": "services:\n  web: {image: web, env_file: /etc/passwd}\n"])
        let compose = try #require(reading.excerpt.compose)
        #expect(compose.files.isEmpty)
        #expect(compose.absent?.contains("/etc/passwd") == true)
    }

    @Test func aLargeCommitReadsAsASmallOneDoes() async throws {
        let own = "components:\n  web: {command: [run], files: ../shared}\n  job: {command: [run], files: ../one.txt}\n"
        var files = [
            "shop/megam.yaml": own, "shared/a": "a", "shared/b": "b", "shared/.megamignore": "b\n", "one.txt": "1",
        ]
        let small = try await read(files, folder: "shop")
        for number in 0...BundleLimits.inMemory.entries { files["other/\(number)"] = "" }
        let large = try await read(files, folder: "shop")
        let packed = try paths(in: large)
        #expect(packed.contains("a") && packed.contains("one.txt") && !packed.contains("b"))
        #expect(large.excerpt.digest == small.excerpt.digest)
    }

    @Test func theDigestChangesOnlyWithTheFilesOfTheAssembly() async throws {
        let first = try await read(["megam.yaml": app(files: "site"), "site/a": "1", "README": "1"])
        let same = try await read(["megam.yaml": app(files: "site"), "site/a": "1", "README": "2"])
        let other = try await read(["megam.yaml": app(files: "site"), "site/a": "2", "README": "1"])
        #expect(first.excerpt.digest == same.excerpt.digest)
        #expect(first.excerpt.digest != other.excerpt.digest)
    }

    @Test func theDigestDoesNotDependOnTheOrderOfAListing() async throws {
        var first = try await read(["megam.yaml": app(files: ".")]).excerpt
        var second = first
        let names: [String] = (0..<50).map { "\($0)" }
        let reversed = Array(names.reversed())
        first.template = Excerpt.Template(root: "", folders: ["": names], existing: Set(names))
        second.template = Excerpt.Template(root: "", folders: ["": reversed], existing: Set(reversed))
        #expect(first.digest == second.digest)
    }

    @Test func aGitURLAsAContextWaitsForADeployment() async throws {
        let compose = """
            services:
              web:
                build:
                  context: "https://a.test/shop.git#main:web"
                  additional_contexts: {lib: "git@a.test:lib.git"}
            """
        let reading = try await read(["compose.yaml": compose])
        let bundles: [FileBundle] = Array(reading.excerpt.bundles.values)
        #expect(bundles == [GitContext.placeholder, GitContext.placeholder])
        #expect(reading.bundles.isEmpty)

        var sent = Upload(name: "shop")
        sent.excerpt = reading.excerpt
        let planned = try await sent.load(resetting: [], after: nil, isEdit: false, isDeployment: true)
        #expect(planned.sentAhead == [GitContext.placeholder])
        for upload in [sent, Upload(text: compose, name: "shop")] {
            var said = ""
            do { _ = try await upload.load() } catch { said = "\(error)" }
            #expect(said.contains("needs megam deploy"))
        }
    }
}

import ArgumentParser
import LaunchModel
import Testing

@testable import MegamCommands

@Suite struct GitArgumentTests {
    private static let url = "https://git.example.com/acme/shop.git"

    /// Returns the parser's complaint about a command line; nil if it is right.
    private func complaint(about line: String) -> String? {
        let words: [String] = line.split(separator: " ").map { String($0) }
        do {
            try Megam.checkCommand(words)
            _ = try Megam.parseAsRoot(words)
            return nil
        } catch {
            return CommandFailure(known: error)?.text ?? Megam.message(for: error)
        }
    }

    @Test func theFlagsOfFilesAndOfRepositoriesDoNotMix() {
        let rows: [(line: String, advice: String)] = [
            ("deploy \(Self.url) --input a=b", "megam env set"), ("deploy \(Self.url) -f a.yaml", "--file"),
            ("deploy \(Self.url) --plan", "--plan is for a folder"), ("deploy --branch main", "--branch is for"),
            ("deploy \(Self.url) --branch a --tags b", "only one"), ("deploy \(Self.url) --poll 1s", "--poll must"),
            ("deploy \(Self.url) --forge other", "--forge must"), ("git show \(Self.url)", "megam deploy URL"),
        ]
        for row in rows { #expect(complaint(about: row.line)?.contains(row.advice) == true, "\(row.line)") }
        #expect(complaint(about: "deploy \(Self.url) --tags v* --folder web --file a.yaml --poll 1m") == nil)
    }

    @Test func theRefusalOfAURLDoesNotQuoteItsPassword() throws {
        let text = try #require(complaint(about: "deploy https://ada:sesame@git.example.com/shop.git"))
        #expect(text.contains("without a password") && !text.contains("sesame"))
    }

    @Test func theNameComesFromTheFolderOrElseFromTheRepository() throws {
        let url = try #require(GitURL("git@git.example.com:acme/My_Shop.git"))
        let rows: [(flags: [String], name: String)] = [
            ([], "my-shop"), (["--folder", "."], "my-shop"), (["--folder", "apps/Web.UI/"], "web-ui"),
        ]
        for row in rows {
            let options = try RepositoryOptions.parse(row.flags)
            #expect(options.assemblyName(for: url) == row.name)
        }
    }

    @Test func aPreviewsKeyNeedsNoCommandUnlessItLooksLikeOne() {
        #expect(complaint(about: "preview 12 --name shop") == nil)
        #expect(complaint(about: "preview deploy ls --name shop") == nil)
        #expect(complaint(about: "preview ls --name shop")?.contains("there is no command") == true)
        #expect(complaint(about: "preview a--b --name shop")?.contains("single hyphens") == true)
    }
}

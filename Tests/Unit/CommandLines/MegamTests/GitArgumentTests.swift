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

    @Test func eachMistakeWithATokenNamesItsFlagAndHidesIt() throws {
        let lines: [String] = [
            "deploy \(Self.url) --token sesame", "git set shop --token=sesame",
            "deploy \(Self.url) --token-file sesame", "git set shop --token-file sesame",
            "deploy https://sesame@git.example.com/shop.git",
        ]
        for line in lines {
            let text = try #require(complaint(about: line))
            #expect(text.contains("--token-file") && !text.contains("sesame"), "\(line)")
        }
    }

    @Test func aURLWithoutASchemeIsToldSo() {
        #expect(complaint(about: "deploy git.example.com/acme/shop --token-file -")?.contains("its scheme") == true)
        #expect(complaint(about: "deploy absent/shop")?.contains("no file or folder absent/shop") == true)
    }

    @Test func aCopyIsNotAdvisedToFollowARepository() {
        let copy = TrialID(bits: 7).name(ofCopyOf: "shop")
        #expect(complaint(about: "git deploy \(copy)")?.contains("push to its pull request") == true)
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

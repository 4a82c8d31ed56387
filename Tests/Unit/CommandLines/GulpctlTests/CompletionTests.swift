import Testing

@testable import GulpctlCommands

struct CompletionTests {
    private func complete(_ words: String...) async -> [String] {
        let question = [["__complete"], words].joined().map { Array($0.utf8) }
        let console = RecordingConsole()
        #expect(await Gulpctl.run(Array(question), [:], console) { _, _ in PreparedConnection() } == 0)
        return console.output.split(separator: "\n").map { String($0.prefix { $0 != "\t" }) }
    }

    @Test func commandsAreOfferedByTheirBeginning() async {
        #expect(await complete("le") == ["lease"])
        #expect(await complete("lease", "") == ["grant", "keep-alive", "list", "revoke", "timetolive"])
        #expect(await complete("-w", "json", "--hex", "lease", "re") == ["revoke"])
        #expect(await complete("help", "endpoint", "h") == ["hashkv", "health"])
        #expect(await complete("completion", "") == ["bash", "fish", "zsh"])
        #expect(await Set(complete("")).isSuperset(of: ["get", "put", "alarm", "make-mirror"]))
    }

    @Test func flagsAreThoseOfTheCommandAndOfAll() async {
        #expect(await complete("get", "--so") == ["--sort-by"])
        #expect(await complete("put", "--so") == [])
        #expect(await complete("put", "key", "--write") == ["--write-out"])
        #expect(await complete("endpoint", "status", "--cl") == ["--cluster"])
        #expect(await complete("get", "--h") == ["--help", "--hex"])
    }

    @Test func valuesAreOfferedWhereThereAreAFew() async {
        #expect(await complete("get", "--order", "") == ["ASCEND", "DESCEND"])
        #expect(await complete("get", "--order=D") == ["--order=DESCEND"])
        #expect(await complete("get", "a", "-w", "j") == ["json"])
        #expect(await complete("check", "data", "--data-dir", "/v") == [":files"])
        #expect(await complete("get", "--limit", "") == [])
    }

    @Test func nothingIsOfferedForKeysAndUnknownCommands() async {
        #expect(await complete("get", "") == [])
        #expect(await complete("get", "--", "-") == [])
        #expect(await complete("bogus", "") == [])
        #expect(await complete() == [])
    }
}

import Testing

@testable import AssemblyFile

/// Returns the error for a command; nil if it can be split.
private func complaint(_ text: String) -> String? {
    do {
        _ = try CommandText.split(text)
        return nil
    } catch { return error.text }
}

@Suite struct CommandTextTests {
    @Test(arguments: [
        ("a b\tc", ["a", "b", "c"]), ("  a  ", ["a"]), ("", []), ("''", [""]),
        ("a\\ b 'c d' \"e f\"g", ["a b", "c d", "e fg"]),
        (#"a "\"\$\`\\\x" '\"'"#, ["a", #""$`\\x"#, #"\""#]),
        // Lines are joined, with or without a backslash.
        ("a \\\n  b", ["a", "b"]), ("a\\\nb", ["ab"]), ("a \"b\\\nc\"", ["a", "bc"]), ("a\n  b\n", ["a", "b"]),
        ("a\n--b 1\n-c", ["a", "--b", "1", "-c"]),
    ])
    func wordsAreSplitAsAShellSplitsThem(text: String, words: [String]) throws {
        #expect(try CommandText.split(text) == words)
    }

    /// A shell would interpret this syntax, and an argument would not.
    @Test(arguments: [
        ("a > b", ">"), ("a >b", ">"), ("a 2>&1", ">"), ("a <b", "<"), ("a b>c", ">"), ("a --log=b>c", ">"),
        ("a; b", ";"),
        ("a;b", ";"), ("a b;", ";"), ("a | b", "|"), ("a b|c", "|"), ("a&&b", "&&"), ("a && b", "&&"), ("a||b", "||"),
        ("a &", "&"), ("a&", "&"), ("a --b=c&", "&"), ("a --b=c; d", ";"), ("a --b=c&&d", "&&"),
        ("a http://b/?c=1& d", "&"),
        ("a `b`", "`"), ("a $HOME", "$HOME"), ("a x$HOME/b", #"in "x$HOME/b", $HOME"#), ("a $(b)", "$("),
        ("a $1", "$1"), ("a $@", "$@"),
        ("a ( b )", "("), ("a # b", "#"), ("#!/bin/sh\na", "#!"),
    ])
    func whatNeedsAShellIsRefusedWithBothWaysOut(text: String, sign: String) throws {
        let said = try #require(complaint(text))
        #expect(said.contains("\(sign) needs a shell") || said.contains("after # needs a shell"), "\(said)")
        #expect(said.contains("[sh, -c, ") && said.contains("quote it"), "\(said)")
    }

    @Test(arguments: [
        ("a ~", "home directory"), ("a ~/b", "home directory"), ("PORT=80 a", "write PORT under env"),

        ("a 'b", "not closed"), ("a \\", "backslash"),
    ])
    func otherThingsOfAShellSayWhatToDoInstead(text: String, advice: String) {
        #expect(complaint(text)?.contains(advice) == true, "\(complaint(text) ?? "it is taken")")
    }

    /// Signs that a shell would act on, too, but which nobody means so.
    @Test(arguments: [
        "http://h/?a=1&b=2;c", "--set=a;b", "--match=a|b", "Server=db;User=sa", "*.log", "--include=[ab]?.txt",
        "HEAD~1", "a{1,2}",
        "100%", "#fff", "a(b)", "x$", "a=b", "it’s", "–", "${name}", "$${name}", "!", "a!b", "user@host:/b", "+x",
    ])
    func anArgumentMayHoldSigns(argument: String) throws {
        #expect(try CommandText.split("a \(argument)") == ["a", argument])
    }

    @Test(arguments: [">b", "a;b", "a|b", "$HOME", "&&", "`a`", "~/a", "“a”", "\u{a0}", "#", "A=1", "a\nb"])
    func whatIsQuotedIsText(argument: String) throws {
        #expect(try CommandText.split("a '\(argument)'") == ["a", argument])
        #expect(try CommandText.split("'\(argument)' b") == [argument, "b"])
    }

    @Test(arguments: [
        ("echo “hi”", "the typographic quote “ (U+201C)"), ("echo ‘hi’", "the typographic quote ‘"),
        ("echo\u{a0}hi", "a no-break space (U+00A0)"), ("echo \u{200b}hi", "a space without width (U+200B)"),
        ("server –port 80", "the dash – (U+2013)"), ("server —port 80", "the dash —"),
    ])
    func typographyIsNamed(text: String, name: String) {
        #expect(complaint(text)?.contains(name) == true, "\(complaint(text) ?? "it is taken")")
    }
}

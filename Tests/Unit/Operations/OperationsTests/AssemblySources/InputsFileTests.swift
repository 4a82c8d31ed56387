import AssemblySources
import SeededRandom
import Testing

private func values(_ text: String, for names: [String] = []) throws -> [String: String] {
    try InputsFile(Array(text.utf8), file: "in").values(for: names)
}

@Test func aDotenvFileIsReadAsShellsAndComposeReadIt() throws {
    let text = #"""
        # production
        export DB_PASSWORD = p#$x=1  # the comment
        EMPTY=
        ALSO_EMPTY= # nothing
        single='a "b" \n # c'
        double="one\ntwo \"\$\\ \q" # why
        key="-----BEGIN
        END-----"
        url=postgres://a:b@c/d?e=f
        """#
    let expected = [
        "db-password": "p#$x=1", "EMPTY": "", "ALSO_EMPTY": "", "single": #"a "b" \n # c"#,
        "double": "one\ntwo \"$\\ \\q", "key": "-----BEGIN\nEND-----", "url": "postgres://a:b@c/d?e=f",
    ]
    #expect(try values(text, for: ["db-password"]) == expected)
    #expect(try values("\u{FEFF}" + text.replacing("\n", with: "\r\n"), for: ["db-password"]) == expected)
}

@Test func yamlAndJSONKeepTheirValuesAsWritten() throws {
    #expect(
        try values("---\npin: 007\non: yes\nurl: a=b\ne: ''") == ["pin": "007", "on": "yes", "url": "a=b", "e": ""])
    #expect(try values("{\n\t\"a\": \"\\ud83d\\ude00\",\n\t\"n\": 1.50\n}") == ["a": "😀", "n": "1.50"])
    #expect(try values("inputs:\n  a: |\n    x\n    y\n") == ["a": "x\ny\n"])
    #expect(
        try values("login:\n  user: ann\n  token: a, b\nports: [80, '81']") == [
            "login": #"{user: ann, token: "a, b"}"#, "ports": #"[80, "81"]"#,
        ])
    #expect(try values("# nothing yet\n").isEmpty)
}

@Test(arguments: [
    ("A=1\nhunter2\n", "in:2: write the line"), ("A=1\n\nB='hunter2\nC=3", "in:3: the quote of B"),
    ("A='hunter'2", "in:1: A has text after"), ("a: 1\nb:\n", "in:2: b has no value"), ("- hunter2", "must have lines"),
    ("DB_PASS=hunter2\ndb-pass=hunter2", "gives the input db-pass twice"),
])
func aMistakeNamesItsLineAndQuotesNoValue(text: String, expected: String) throws {
    let error = try #require(throws: SourceError.self) { try values(text, for: ["db-pass"]) }
    #expect(error.description.contains(expected) && !error.description.contains("hunter"))
}

@Test func anyQuotedValueComesBackAndNoTextCrashes() throws {
    let pieces = Array(" \t\n'\"\\#=$:{[aé😀\u{301}".unicodeScalars).map(String.init) + ["export ", "A="]
    var random = SplitMix64(seed: 11)
    for _ in 0..<2_000 {
        let text = (0..<Int.random(in: 0...8, using: &random)).compactMap { _ in pieces.randomElement(using: &random) }
            .joined()
        let escaped = text.unicodeScalars.map { $0 == "\\" || $0 == "\"" ? "\\\($0)" : "\($0)" }.joined()
        #expect(try values("A=\"\(escaped)\"\nB=1") == ["A": text, "B": "1"])
        for whole in [text, "A=" + text] {
            do { _ = try values(whole) } catch { #expect(error is SourceError) }
        }
    }
}

import Testing

@testable import AnalyticsModel

private let lines = [
    #"{"level":"error","trace":"Traceback:\n\tTimeoutError: no answer","http":{"method":"GET","status":500}}"#,
    #"{"msg": "M\u00fcller has paid \ud83d\ude00", "user": "Ann Lee", "tags": ["a", "new"], "status": 200}"#,
    #"{"msg":"\u6ce8\u6587 500","path":"\/health","note":"user:bob \u001b[31mred"}"#,
    #"ts=1 user=bob status=500 msg="no\nanswer" log.origin=main.go"#,
    #"connecting to db:5432 with --verbose -> "C:\temp" -1"#,
    #"01:02:03 INFO {"user":"ann","cut":"in the mid"#,
]

/// Does what the archive does: the index asks for the phrases, and the text checks the rest.
private func found(_ text: String) throws -> [Int] {
    let search = try SearchText(text)
    return lines.indices.filter { index in
        let words = NewLine(nanoseconds: 0, stream: .stdout, text: lines[index]).folded.lowercased()
            .split { $0.isASCII && !$0.isLetter && !$0.isNumber }
        let indexed = " \(words.joined(separator: " ")) "
        return search.accepts(lines[index])
            && search.phrases.allSatisfy {
                indexed.contains(" " + $0.filter { !"\"*".contains($0) } + ($0.hasSuffix("*") ? "" : " "))
            }
    }
}

@Test(
    arguments: [
        ("TimeoutError", [0]), ("müller", [1]), ("注文", [2]), ("😀", [1]), ("/health", [2]), ("red", [2]),
        ("\"no answer\"", [0, 3]),
        ("temp", [4]), (#"c:\temp"#, [4]), (#""user":"ann""#, [5]),
        ("status:500", [0, 3]), ("http.status:500", [0]), ("STATUS:2*", [1]), ("tatus:500", []),
        ("status:*", [0, 1, 3]),
        ("user:ann", [1, 5]), ("user:\"ann lee\"", [1]), ("user:\"lee ann\"", []), ("tags:new", [1]),
        ("msg:answer", [3]),
        ("origin:main.go", [3]), ("cut:mid", [5]), ("user:bob", [2, 3]), ("db:5432", [4]), ("db:543", []),
        ("500 -answer", [2]), ("-user", [0, 4]), ("-use", [0, 1, 2, 3, 4, 5]), ("-use*", [0, 4]),
        ("500 -/health", [0, 3]),
        ("status:* -status:500", [1]), ("500 -\"no answer\"", [2]), ("user -müller", [2, 3, 5]),
        ("--verbose", [4]), ("->", [4]), ("\"-1\"", [4]),
    ] as [(String, [Int])])
func aSearchFindsDecodedWordsAndFieldsAndExcludes(_ text: String, _ expected: [Int]) throws {
    #expect(try found(text) == expected)
}

@Test func argumentsWithSpacesBecomePhrases() {
    let arguments = ["no answer", "-no answer", "user:ann lee", "-user:ann lee", "error: no disk", "- a"]
    #expect(
        SearchText.joining(arguments)
            == #""no answer" -"no answer" user:"ann lee" -user:"ann lee" "error: no disk" "- a""#)
}

@Test func deepAndLongObjectsAreReadWithoutRecursion() throws {
    let line = String(repeating: #"{"a":"#, count: 20_000) + "1" + String(repeating: "}", count: 19_999) + #","b":2}"#
    #expect(try SearchText("b:2 -a:1").accepts(line))
}

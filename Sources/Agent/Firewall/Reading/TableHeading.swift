/// A table without its contents, from the text of `nft --handle --terse list ruleset`.
struct TableHeading: Equatable, Sendable {
    var family, name: String
    var handle: Int
    var flags: [String] = []

    var isDormant: Bool { flags.contains("dormant") }

    static func all(in text: String) -> [TableHeading] {
        var headings: [TableHeading] = []
        for line in text.split(separator: "\n") {
            let words: [String] = line.split(separator: " ").map { String($0) }
            // Such as `table inet filter { # handle 7`. The flags of a set are indented further than the table's.
            if words.count >= 7, words[0] == "table", words[5] == "handle", let handle = Int(words[6]) {
                headings.append(TableHeading(family: words[1], name: words[2], handle: handle))
            } else if words.first == "\tflags", !headings.isEmpty {
                let flags: [String] = words.dropFirst().joined().split(separator: ",").map { String($0) }
                headings[headings.count - 1].flags = flags
            }
        }
        return headings
    }
}

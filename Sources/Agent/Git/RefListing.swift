import LaunchModel

/// The output of `git ls-remote`. Names are compared whole and as bytes; git's own patterns would also match their ends.
struct RefListing: Sendable {
    private struct Line: Sendable {
        /// A commit's id, or `ref: NAME` for a symbolic ref.
        var value: String
        var name: String
    }

    private static let longestLineBytes = 1_024
    private static let peeled = "^{}"

    private var lines: [Line] = []

    /// With `--heads` or `--tags` the host leaves the other refs out, of which a forge has one for each pull request.
    static func command(for choice: GitChoice, at url: GitURL) -> [String] {
        let address = url.description
        switch choice {
        case .defaultBranch: return ["git", "ls-remote", "--symref", "--", address, "HEAD"]
        case .branch: return ["git", "ls-remote", "--heads", "--", address]
        // The suffix puts v1.0-rc1 before v1.0.
        case .tags:
            return ["git", "-c", "versionsort.suffix=-", "ls-remote", "--tags", "--sort=-v:refname", "--", address]
        }
    }

    /// Skips the lines that it cannot read.
    init(_ output: [UInt8]) {
        for line in output.split(separator: UInt8(ascii: "\n")) where line.count <= Self.longestLineBytes {
            guard let tab = line.firstIndex(of: UInt8(ascii: "\t")),
                let value = String(validating: line[..<tab], as: UTF8.self),
                let name = String(validating: line[(tab + 1)...], as: UTF8.self)
            else { continue }
            lines.append(Line(value: value, name: name))
        }
    }

    /// Returns nil if the repository has no such commit. Tags must be listed with the highest version first.
    func head(for choice: GitChoice) -> GitCommit? {
        switch choice {
        case .defaultBranch:
            let link = lines.first { $0.name == "HEAD" && $0.value.hasPrefix("ref: refs/heads/") }
            guard let link, let found = id(of: "HEAD") else { return nil }
            return GitCommit(id: found, ref: String(link.value.dropFirst("ref: ".count)))
        case .branch(let name):
            guard let found = id(of: "refs/heads/\(name)") else { return nil }
            return GitCommit(id: found, ref: "refs/heads/\(name)")
        case .tags(let pattern):
            let whole = Array("refs/tags/\(pattern)".utf8)
            let tag = lines.first { !$0.name.hasSuffix(Self.peeled) && Self.matches(Array($0.name.utf8), whole) }
            // An annotated tag has an id of its own, and a second line for its commit.
            guard let tag, let found = id(of: tag.name + Self.peeled) ?? id(of: tag.name) else { return nil }
            return GitCommit(id: found, ref: tag.name)
        }
    }

    private func id(of name: String) -> String? {
        lines.first { $0.name.utf8.elementsEqual(name.utf8) && GitCommit.isID($0.value) }?.value
    }

    /// In the pattern, `*` stands for any text. A mismatch only ever returns to the last star.
    private static func matches(_ name: [UInt8], _ pattern: [UInt8]) -> Bool {
        let star = UInt8(ascii: "*")
        var inName = 0
        var inPattern = 0
        var afterStar: Int?
        var coveredByStar = 0
        while inName < name.count {
            if inPattern < pattern.count, pattern[inPattern] == star {
                inPattern += 1
                afterStar = inPattern
                coveredByStar = inName
            } else if inPattern < pattern.count, pattern[inPattern] == name[inName] {
                inPattern += 1
                inName += 1
            } else if let afterStar {
                coveredByStar += 1
                inName = coveredByStar
                inPattern = afterStar
            } else {
                return false
            }
        }
        return pattern[inPattern...].allSatisfy { $0 == star }
    }
}

import Bundles
import ChildProcess
import LaunchModel

@testable import Agent

/// The parsers of repositories' addresses and of git's output. A commit's author and its host choose these bytes.
extension FuzzTarget {
    static let git: [FuzzTarget] = [
        FuzzTarget(name: "git-address", mutations: 5_000) { bytes in try readAsAddresses(bytes) },
        FuzzTarget(name: "git-output", mutations: 5_000) { bytes in
            try readAsRefs(bytes)
            try readAsTree(bytes)
            try readAsSettings(bytes)
            try readAsPointer(bytes)
            try readAsGitErrors(bytes)
        },
    ]

    // MARK: Addresses

    /// The first line is a build context or a source's address. The further lines are the URLs of its submodules.
    private static func readAsAddresses(_ bytes: [UInt8]) throws {
        let lines: [String] = bytes.split(separator: UInt8(ascii: "\n")).map { String(decoding: $0, as: UTF8.self) }
        guard let first = lines.first, let context = GitContext(first) else { return }
        let source: GitURL = context.url
        try check(address: source)
        // A combining mark would join the separator before it.
        if isPlainASCII(bytes), first.utf8.count < 1_900 {
            let again = GitContext("\(source)#\(context.ref):\(context.folder)")
            try expect(again == context, "a context is read as it is written")
            try expect(!leadsOutside(context.folder), "a context's folder is within its repository")
        }
        for line in lines.dropFirst() {
            guard let submodule = source.resolving(submodule: line) else { continue }
            try check(address: submodule)
            if line.hasPrefix("./") || line.hasPrefix("../") {
                try expect(submodule.origin == source.origin, "a relative submodule stays at its source's origin")
            }
            let way = submodule.reached(from: source)
            try check(address: way.url)
            try expect(way.url.host == submodule.host, "a submodule is fetched from the host that it names")
            try expect(!way.takesLogin || way.url.origin == source.origin, "a login goes only to its own origin")
        }
    }

    private static func check(address url: GitURL) throws {
        let written: String = url.description
        try expect(GitURL(written) == url, "an address is read as it is written")
        let isShellSafe: Bool = written.allSatisfy { (sign: Character) -> Bool in
            sign.isASCII && (sign.isLetter || sign.isNumber || "-._~/%+:@".contains(sign))
        }
        try expect(isShellSafe, "an address has only plain characters")
        let parts: [String] = [written, url.host, url.path]
        try expect(!parts.contains { $0.hasPrefix("-") }, "no part of an address looks like an option")
        try expect(!leadsOutside("./" + url.path), "an address does not climb")
        try expect(url.scheme == .ssh || !written.contains("@"), "only an address for SSH has a user")
        if url.scheme == .http, url.mayCarryToken {
            try expect(IPAddress(url.host) != nil, "plain HTTP takes no token to a name")
        }
    }

    // MARK: Output

    private static func readAsRefs(_ bytes: [UInt8]) throws {
        let listing = RefListing(bytes)
        let lines: [String] = bytes.split(separator: UInt8(ascii: "\n")).map { String(decoding: $0, as: UTF8.self) }
        if let head = listing.head(for: .defaultBranch) {
            try expect(GitCommit.isID(head.id) && lines.contains("\(head.id)\tHEAD"), "the default is HEAD's commit")
            try expect(head.ref.utf8.starts(with: "refs/heads/".utf8), "the default is a branch")
        }
        if let head = listing.head(for: .branch("main")) {
            let line = "\(head.id)\trefs/heads/main"
            try expect(GitCommit.isID(head.id) && lines.contains(line), "a branch is found by its whole name")
        }
        if let head = listing.head(for: .tags("v*.*")) {
            let name: [UInt8] = Array(head.ref.utf8)
            let isMatch: Bool = name.starts(with: "refs/tags/v".utf8) && name.contains(UInt8(ascii: "."))
            try expect(isMatch, "a tag matches its pattern")
            let line = "\(head.id)\t\(head.ref)"
            let isListed: Bool = lines.contains(line) || lines.contains(line + "^{}")
            try expect(GitCommit.isID(head.id) && isListed, "a tag has its own commit")
        }
    }

    private static func readAsTree(_ bytes: [UInt8]) throws {
        guard let entries = TreeEntry.list(bytes) else { return }
        try expect(entries.count == bytes.split(separator: 0).count, "no entry of a tree is skipped")
        var written: [UInt8] = []
        for entry in entries {
            written.append(contentsOf: "\(entry.kind.rawValue) any \(entry.id) \(entry.size)\t".utf8)
            written.append(contentsOf: entry.path)
            written.append(0)
        }
        try expect(TreeEntry.list(written) == entries, "a tree is read as it is written")

        var draft = CommitDraft()
        let root = try BundlePath("lib")
        do { try draft.admit(entries, below: root) } catch { return }
        var bytesLeft: Int = GitLimits.commitBytes
        for placed in draft.admitted {
            let path: String = placed.path.description
            try expect(path.utf8.starts(with: "lib/".utf8) && !leadsOutside(path), "a submodule stays in its folder")
            try expect(!placed.path.isLeftOut, "a commit brings no .git")
            try expect(placed.entry.size >= 0 && placed.entry.size <= bytesLeft, "a commit keeps the limit of bytes")
            bytesLeft -= placed.entry.size
        }
        try expect(draft.warnings.count <= 10, "a commit causes few warnings")
        for warning in draft.warnings { try expect(isOneLine(warning, limit: 300), "a warning is one short line") }
    }

    private static func readAsSettings(_ bytes: [UInt8]) throws {
        for path in GitSettings(bytes).submodules.keys {
            try expect(!leadsOutside(path.description), "a submodule's path is within its repository")
        }
    }

    private static func readAsPointer(_ bytes: [UInt8]) throws {
        guard let pointer = LFSPointer(bytes) else { return }
        let written = "version https://git-lfs.github.com/spec/v1\noid sha256:\(pointer.digest)\nsize \(pointer.size)\n"
        try expect(LFSPointer(Array(written.utf8)) == pointer, "a pointer is read as it is written")
        let isHexadecimal: Bool = pointer.digest.allSatisfy { $0.isASCII && $0.isHexDigit }
        try expect(isHexadecimal && pointer.digest.count == 64, "a pointer names its content by a digest")
        try expect(pointer.size >= 0 && bytes.count < 1_024, "a pointer keeps its limits")
    }

    private static func readAsGitErrors(_ bytes: [UInt8]) throws {
        var login = GitLogin()
        login.token = "sesame"
        let remote = try GitRemote(text: "https://a.test/shop", login: login)
        let errors = String(decoding: bytes, as: UTF8.self)
        let ending = ChildProcess.Ending.exited(128)
        let fault: GitFault = GitFailure(program: "git", ending: ending, errors: errors, remote: remote).fault
        try expect(isOneLine(fault.text, limit: 300), "a fault is one short line")
        // With a combining mark after it, the token is another text.
        if isPlainASCII(bytes) { try expect(!fault.text.contains("sesame"), "a fault does not repeat the token") }
    }
}

import Bundles
import LaunchModel
import Testing

@testable import Agent

@Suite struct CommitDraftTests {
    private typealias Blob = (kind: TreeEntry.Kind, path: [UInt8], content: String)

    /// The SHA-256 of `abc`.
    private static let digest = "ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad"

    private func blob(_ kind: TreeEntry.Kind, _ path: String, _ content: String) -> Blob {
        (kind: kind, path: Array(path.utf8), content: content)
    }

    private func pointer(size: Int) -> Blob {
        blob(.file, "large", "version https://git-lfs.github.com/spec/v1\noid sha256:\(Self.digest)\nsize \(size)\n")
    }

    private func scratch(_ text: String) throws -> OpenFile {
        let file = try OpenFile.scratch()
        try file.append(Array(text.utf8))
        return file
    }

    /// Adds blobs as git would list and print them. Equal contents share an id.
    private func draft(of blobs: [Blob], below root: String = "") throws -> CommitDraft {
        var contents: [String: String] = [:]
        var entries: [TreeEntry] = []
        for blob in blobs {
            let id = String(blob.content.stableHash)
            contents[id] = blob.content
            entries.append(TreeEntry(kind: blob.kind, id: id, size: blob.content.utf8.count, path: blob.path))
        }
        var draft = CommitDraft()
        try draft.admit(entries, below: BundlePath(root))
        var output = ""
        for needed in draft.neededBlobs {
            let content: String = contents[needed.id] ?? ""
            output += "\(needed.id) blob \(needed.size)\n\(content)\n"
        }
        try draft.addAdmitted(from: scratch(output))
        return draft
    }

    private func kindOfFault(_ work: () throws -> Void) -> GitFault.Kind? {
        do { try work() } catch { return (error as? GitFault)?.kind }
        return nil
    }

    @Test func namesAndLinksThatLeadOutsideAreLeftOut() throws {
        let unreadable: Blob = (kind: .file, path: [0xFF], content: "x")
        let blobs: [Blob] = [
            blob(.file, "a", "same"), blob(.program, "b", "same"), blob(.link, "in", "../other"),
            blob(.link, "out", "../../other"), blob(.link, "absolute", "/etc"), blob(.file, "../up", "x"),
            blob(.file, ".git/config", "x"), unreadable,
        ]
        let made = try draft(of: blobs, below: "lib")
        let expected = try PackedBundle(entries: [
            BundleEntry(path: "lib/a", content: .file(Array("same".utf8), isExecutable: false)),
            BundleEntry(path: "lib/b", content: .file(Array("same".utf8), isExecutable: true)),
            BundleEntry(path: "lib/in", content: .link("../other")),
        ])
        let packed = try made.pack()
        #expect(packed.bundle == expected.bundle)
        #expect(made.warnings.count == 4)
    }

    @Test func aFileBelowALinkFailsTheCommit() {
        let blobs: [Blob] = [blob(.link, "d", "other"), blob(.file, "d/a", "x")]
        let kind = kindOfFault { _ = try draft(of: blobs) }
        #expect(kind == GitFault.Kind.incomplete)
    }

    @Test func sizesCountBeforeAnyContentIsRead() {
        let half = TreeEntry(kind: .file, id: "1", size: GitLimits.commitBytes / 2 + 1, path: [97])
        let huge = TreeEntry(kind: .file, id: "2", size: Int.max, path: [98])
        let folder = TreeEntry(kind: .folder, id: "3", size: 0, path: [99])
        let lists: [[TreeEntry]] = [[half, half], [half, huge], Array(repeating: folder, count: 100_001)]
        for entries in lists {
            var made = CommitDraft()
            let kind = kindOfFault { try made.admit(entries, below: BundlePath.root) }
            #expect(kind == GitFault.Kind.tooLarge)
        }
        let kind = kindOfFault { _ = try draft(of: [pointer(size: GitLimits.commitBytes)]) }
        #expect(kind == GitFault.Kind.tooLarge)
    }

    @Test func aPointerIsReplacedOnlyByItsContent() throws {
        var right = try draft(of: [pointer(size: 3)])
        var wrong = right
        try right.addLargeFiles { _ in try scratch("abc") }
        let contents: [[UInt8]] = try right.pack().files().map { try $0.read() }
        #expect(contents == [Array("abc".utf8)])
        let kind = kindOfFault { try wrong.addLargeFiles { _ in try scratch("abd") } }
        #expect(kind == GitFault.Kind.incomplete)
    }
}

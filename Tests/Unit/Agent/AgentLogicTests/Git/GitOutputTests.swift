import Bundles
import ChildProcess
import LaunchModel
import SeededRandom
import Testing

@testable import Agent

private func objectID(_ digit: String) -> String { String(repeating: digit, count: 40) }

private func joined(_ lines: [String], by end: String) -> [UInt8] { Array(lines.map { $0 + end }.joined().utf8) }

@Suite struct GitOutputTests {
    private static let refs: [UInt8] = joined(
        [
            "ref: refs/heads/trunk\tHEAD", "\(objectID("1"))\tHEAD", "\(objectID("2"))\trefs/heads/x/refs/heads/main",
            "\(objectID("3"))\trefs/heads/main", "\(objectID("4"))\trefs/tags/w2",
            "\(objectID("5"))\trefs/tags/v1.10^{}",
            "\(objectID("6"))\trefs/tags/v1.10", "\(objectID("7"))\trefs/tags/v1.9",
        ], by: "\n")
    private static let tree: [UInt8] = joined(
        [
            "040000 tree \(objectID("1"))       -\td", "100755 blob \(objectID("2"))     300\td/a\tb\nc",
            "120000 blob \(objectID("3"))       4\tl", "160000 commit \(objectID("4"))       -\ts",
        ], by: "\0")
    private static let modules: [UInt8] = joined(
        [
            "submodule.../x.y.path\nlib/", "submodule.../x.y.url\n../lib.git", "submodule.b.path\n../out",
            "submodule.b.url\n../b", "submodule.c.path\nc", "submodule.c.url\n../c", "submodule.c.update\nnone", "bare",
        ], by: "\0")
    private static let digest = String(repeating: "ab", count: 32)
    private static let pointer = "version https://git-lfs.github.com/spec/v1\noid sha256:\(digest)\nsize 12\n"

    @Test func aBranchIsFoundByItsWholeName() {
        let listing = RefListing(Self.refs)
        #expect(listing.head(for: .branch("main")) == GitCommit(id: objectID("3"), ref: "refs/heads/main"))
        #expect(listing.head(for: .branch("ma*")) == nil)
        #expect(listing.head(for: .defaultBranch) == GitCommit(id: objectID("1"), ref: "refs/heads/trunk"))
        #expect(RefListing([]).head(for: .defaultBranch) == nil)
    }

    @Test func theFirstMatchingTagGivesItsCommit() {
        let listing = RefListing(Self.refs)
        #expect(listing.head(for: .tags("v*")) == GitCommit(id: objectID("5"), ref: "refs/tags/v1.10"))
        #expect(listing.head(for: .tags("*1*9"))?.id == objectID("7"))
        #expect(listing.head(for: .tags("*"))?.id == objectID("4"))
        #expect(listing.head(for: .tags("v1")) == nil)
    }

    @Test func aTreeHasKindsSizesAndAnyName() throws {
        let entries = try #require(TreeEntry.list(Self.tree))
        let kinds: [TreeEntry.Kind] = [.folder, .program, .link, .submodule]
        #expect(entries.map(\.kind) == kinds)
        #expect(entries.map(\.size) == [0, 300, 4, 0])
        #expect(entries[1].path == Array("d/a\tb\nc".utf8))
        #expect(TreeEntry.list(Array("100644 blob \(objectID("1")) BAD\ta\0".utf8)) == nil)
        #expect(TreeEntry.list(Array("100644 blob \(objectID("1")) -1\ta\0".utf8)) == nil)
    }

    @Test func submodulesAreKnownByTheirPaths() throws {
        let found = GitSettings(Self.modules).submodules
        let library = try BundlePath("lib")
        let skipped = try BundlePath("c")
        #expect(found.count == 2)
        #expect(found[library] == GitSettings.Submodule(url: "../lib.git", isSkipped: false))
        #expect(found[skipped]?.isSkipped == true)
    }

    @Test func onlyAWholePointerCounts() {
        let pointer = LFSPointer(Array(Self.pointer.utf8))
        #expect(pointer?.size == 12)
        #expect(pointer?.objectPath == "lfs/objects/ab/ab/\(Self.digest)")
        for (old, new) in [
            ("size 12", "size -1"), ("sha256:ab", "sha256:.."), ("v1", "v9"), ("12\n", "12\nand more text"),
        ] {
            #expect(LFSPointer(Array(Self.pointer.replacing(old, with: new).utf8)) == nil, "\(new)")
        }
    }

    @Test func damagedOutputYieldsOnlySoundValues() {
        var random = SplitMix64(seed: 74)
        let samples: [[UInt8]] = [Self.refs, Self.tree, Self.modules, Array(Self.pointer.utf8)]
        let signs: [UInt8] = Array("\0\n\t /.-*9".utf8) + [0xFF]
        for round in 0..<4_000 {
            var bytes = samples[round % samples.count]
            for _ in 0...random.next(below: 3) {
                let place = random.next(below: bytes.count)
                let sign = signs[random.next(below: signs.count)]
                switch random.next(below: 3) {
                case 0: bytes[place] = sign
                case 1: bytes.insert(sign, at: place)
                default: bytes.remove(at: place)
                }
            }
            for choice in [GitChoice.defaultBranch, GitChoice.branch("main"), GitChoice.tags("*v*")] {
                guard let head = RefListing(bytes).head(for: choice) else { continue }
                #expect(GitCommit.isID(head.id) && head.ref.utf8.starts(with: "refs/".utf8))
            }
            for entry in TreeEntry.list(bytes) ?? [] { #expect(GitCommit.isID(entry.id) && entry.size >= 0) }
            for path in GitSettings(bytes).submodules.keys { #expect(!path.description.hasPrefix("../")) }
            if let pointer = LFSPointer(bytes) { #expect(pointer.size >= 0 && !pointer.objectPath.contains(".")) }
        }
    }

    @Test func theWordsOfGitDecideTheKindOfAFault() throws {
        var login = GitLogin()
        login.token = "sesame"
        let remote = try GitRemote(text: "https://a.test/shop", login: login)
        let overSSH = "\nfatal: Could not read from remote repository.\n\nPlease make sure you have the correct rights"
        let cases: [(errors: String, kind: GitFault.Kind)] = [
            ("fatal: Authentication failed for 'https://a.test/shop/'", .denied),
            (
                "remote: Repository not found. sesame\u{1B}[0m\nfatal: repository 'https://a.test/shop/' not found",
                .denied
            ),
            ("fatal: unable to access 'https://a.test/shop/': The requested URL returned error: 403", .denied),
            ("fatal: unable to access 'https://a.test/shop/': The requested URL returned error: 429", .busy),
            ("fatal: unable to access 'https://a.test/shop/': The requested URL returned error: 500", .unreachable),
            ("git@a.test: Permission denied (publickey).\r" + overSSH, .denied),
            ("Host key verification failed.\r" + overSSH, .hostKey),
            ("ssh: connect to host a.test port 22: Connection refused\r" + overSSH, .unreachable),
            ("sh: 1: ssh: not found" + overSSH, .busy), (String(repeating: "news ", count: 1_000), .other),
        ]
        for each in cases {
            let ending = ChildProcess.Ending.exited(128)
            let fault = GitFailure(program: "git", ending: ending, errors: each.errors, remote: remote).fault
            #expect(fault.kind == each.kind, "\(each.errors)")
            #expect(fault.text == fault.text.printable(limit: 300))
            #expect(!fault.text.contains("sesame"))
        }
    }

    private func failure(of program: String = "git", _ errors: String) throws -> GitFailure {
        let remote = try GitRemote(text: "https://a.test/shop", login: nil)
        return GitFailure(program: program, ending: ChildProcess.Ending.exited(128), errors: errors, remote: remote)
    }

    @Test func twoAttemptsInOneOutageHaveOneCause() throws {
        let start = "fatal: unable to access 'https://a.test/shop/': "
        let first = try failure(start + "Failed to connect to a.test port 443 after 3 ms").fault
        let second = try failure(start + "Failed to connect to a.test port 443 after 14 ms").fault
        let unknown = try failure(start + "Could not resolve host: a.test").fault
        #expect(first.cause == GitFault.Cause(.noConnection, of: "a.test"))
        #expect(second.cause == first.cause)
        #expect(unknown.cause == GitFault.Cause(.unknownHost, of: "a.test"))
    }

    @Test func onlyAnOutageOfASubmoduleOrOfAnLFSServerIsTriedAgain() throws {
        let cases: [(program: String, errors: String, kind: GitFault.Kind)] = [
            ("git", "fatal: unable to access 'https://a.test/': The requested URL returned error: 503", .unreachable),
            ("git", "fatal: unable to access 'https://a.test/': The requested URL returned error: 429", .unreachable),
            ("git", "fatal: Authentication failed for 'https://a.test/'", .incomplete),
            ("git-lfs", "batch response: dial tcp 127.0.0.1:1: connect: connection refused", .unreachable),
            ("git-lfs", "batch response: Fatal error: Server error: https://a.test/", .unreachable),
            ("git-lfs", "batch response: Rate limit exceeded: https://a.test/", .unreachable),
            ("git-lfs", "Object does not exist: [404] Object does not exist", .incomplete),
        ]
        for each in cases {
            let fault = try failure(of: each.program, each.errors).fault
            #expect(GitFault(ofPart: fault, line: "no luck").kind == each.kind, "\(each.errors)")
        }
    }

    @Test func theTokenIsOnlyInOneVariableAndNotForOpenHTTP() throws {
        var login = GitLogin()
        login.token = "sesame"
        let secure = try GitRemote(text: "https://a.test/shop", login: login).variables(home: "/work")
        let holders: [String] = secure.filter { $0.value.contains("sesame") }.map { $0.key }
        #expect(holders == ["MEGAM_TOKEN"])
        #expect(secure.values.contains("credential.https://a.test.helper"))
        let open = try GitRemote(text: "http://a.test/shop", login: login).variables(home: "/work")
        #expect(open["MEGAM_TOKEN"] == nil)
    }
}

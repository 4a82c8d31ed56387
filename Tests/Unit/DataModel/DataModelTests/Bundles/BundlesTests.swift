import Foundation
import SeededRandom
import Testing

@testable import Bundles

@Suite final class BundlesTests {
    private let files = FileManager.default
    private let root = NSTemporaryDirectory() + "/bundles-\(UUID())"
    private var installation: BundleInstallation {
        BundleInstallation(directory: "\(root)/work", notes: "\(root)/notes")
    }

    init() throws { try files.createDirectory(atPath: "\(root)/work", withIntermediateDirectories: true) }
    deinit { try? files.removeItem(atPath: root) }

    /// Packs words such as `file=content`, `link>target` and `folder`.
    private func pack(_ words: String) throws -> PackedBundle {
        try PackedBundle(
            entries: words.split(separator: " ").map { word in
                let parts = word.split { "=>".contains($0) }.map(String.init)
                var entry = BundleEntry(path: parts[0], content: .folder)
                if word.contains(">") { entry.content = .link(parts[1]) }
                if word.contains("=") { entry.content = .file(Array(parts[1].utf8), isExecutable: false) }
                return entry
            })
    }

    private func tree(_ folder: String = "work") throws -> String {
        try files.subpathsOfDirectory(atPath: "\(root)/\(folder)").sorted().map { name in
            let path = "\(root)/\(folder)/\(name)"
            if let target = try? files.destinationOfSymbolicLink(atPath: path) { return "\(name)>\(target)" }
            return (try? String(contentsOfFile: path, encoding: .utf8)).map { "\(name)=\($0)" } ?? name
        }.joined(separator: " ")
    }

    private func altered(_ packed: PackedBundle, _ change: (inout [UInt8]) -> Void) throws -> PackedBundle {
        var bytes = try packed.file.read(0..<Int(packed.bundle.bytes))
        change(&bytes)
        let file = try OpenFile.scratch()
        try file.append(bytes)
        return try PackedBundle(file: file)
    }

    @Test(arguments: ["a/b=x c>a/b", "c>a/b ./a//b=old a a/b=x"])
    func theDigestDependsOnTheContentAloneAndNeverChanges(words: String) throws {
        #expect(try pack(words).bundle.digest == "8bf5c381fbe624d812888439b9af56803800382136a3d79bfe5ea31a82fefdec")
    }

    @Test(arguments: ["../a=x", "/a=x", "a>..", "a>/b", "a/b>../..", "a>. b>a/..", "a>b a/c=x", "a/c=x a>b", ".=x"])
    func aTreeThatLeadsOutsideIsRefused(words: String) { #expect(throws: BundleError.self) { try self.pack(words) } }

    @Test func impliedFoldersCountAsEntries() throws {
        var draft = BundleDraft(limits: BundleLimits(bytes: 0, entries: 2))
        try draft.add(.folder, at: BundlePath("a/b"))
        #expect(throws: BundleError.self) { try draft.add(.folder, at: BundlePath("c")) }
    }

    @Test func anUpdateKeepsWhatTheComponentWrote() throws {
        let first = try pack("code=1 conf=1 db=1 gone/a=1 kind=1 link>db logs/a=1")
        try installation.install(first)
        for name in ["conf", "db", "logs/own", "new"] {
            try "m".write(toFile: "\(root)/work/\(name)", atomically: false, encoding: .utf8)
        }
        let second = try pack("code=2 conf=2 db=1 kind/a=2 link>code new=2")
        try installation.install(second)
        #expect(
            try tree() == "code=2 conf=2 conf.kept-1=m db=m kind kind/a=2 link>code logs logs/own=m new=2 new.kept-1=m")
        #expect([first, second].map { installation.has($0.bundle) } == [false, true])
    }

    @Test func anInterruptedInstallationIsClearedAway() throws {
        let first = try pack("a=1 c=1")
        try installation.install(first)
        let broken = try altered(pack("a=2 b=2 c=2")) { $0[Bundles.signature.count + 2] = 0 }
        #expect(throws: BundleError.damaged) { try self.installation.install(broken) }
        #expect(!installation.has(first.bundle))
        try installation.install(first)
        #expect(try tree() == "a=1 c=1")
    }

    @Test func aLinkThatTheComponentMadeIsNotFollowed() throws {
        try installation.install(pack("lib/a=1"))
        try files.moveItem(atPath: "\(root)/work/lib", toPath: "\(root)/outside")
        try files.createSymbolicLink(atPath: "\(root)/work/lib", withDestinationPath: "../outside")
        try installation.install(pack("code=2 lib/a=1"))
        #expect(try tree() == "code=2 lib>../outside")
        try installation.install(pack("lib/a=2"))
        #expect(try [tree(), tree("outside")] == ["lib lib.kept-1>../outside lib/a=2", "a=1"])
    }

    @Test func mutatedBundlesAreRefusedOrStayInside() throws {
        let sound = try pack(".a/b=1 .a/l>../.z .z>.a m>.a/b x./y=2")
        var random = SplitMix64(seed: 17)
        var installed = 0
        for round in 0..<3_000 {
            let mutant = try altered(sound) { bytes in
                for _ in 0...random.next(below: 2) {
                    bytes[random.next(below: bytes.count)] =
                        [46, 46, 47, 0, 3, UInt8(random.next(below: 256))][random.next(below: 6)]
                }
                if round % 20 == 0 { bytes.remove(at: random.next(below: bytes.count)) }
            }
            guard let index = try? mutant.readIndex() else { continue }
            for (path, item) in index.entries {
                var end = "\(path)"
                if case .link(let target) = item { end = target.hasPrefix("/") ? ".." : "\(path.parent)/\(target)" }
                let depth = end.split(separator: "/").reduce(0) {
                    $0 < 0 || $1 == "." ? $0 : $0 + ($1 == ".." ? -1 : 1)
                }
                try #require(depth >= 0, "round \(round): \(end)")
            }
            // Installing syncs the disk, so only some rounds do it.
            if round % 10 == 1, (try? installation.install(mutant)) != nil { installed += 1 }
        }
        #expect(installed > 0)
        #expect(try files.contentsOfDirectory(atPath: root).sorted() == ["notes", "work"])
    }
}

import AssemblySources
import Bundles
import Digests
import Foundation
import TOSCAModel
import TextParsing

/// A plan with the files that came with it: a Platform Deployment Package, or a plan alone.
struct PlanPackage {
    private static let manifest = "camp.mf"

    let plan: [UInt8]
    var tree = FileTree()
    /// The plan's folder within the tree: empty, or with a slash at its end.
    private(set) var folder = ""

    /// The content tells a package from a plan, because clients often send a wrong media type.
    init(_ bytes: [UInt8]) throws {
        guard Archive.isArchive(bytes) else {
            plan = bytes
            return
        }
        tree = try FileTree(upload: bytes, file: "the package")
        folder = tree.wrapper
        guard let plan = tree.file(at: folder + PlanValue.file) else {
            throw SourceError(
                file: PlanValue.file, "the package has no \(PlanValue.file) at its root; add the plan under that name")
        }
        self.plan = plan
        if let manifest = tree.file(at: folder + Self.manifest) { try verify(manifest) }
    }

    /// Returns the path in the tree that an `href` names.
    func path(of href: PlanValue) throws -> String {
        let written = try href.text()
        let path = String(written.trimmingPrefix("pdp:"))
        guard !path.contains("://") else {
            throw href.complaint("nothing is fetched; put the file into the package, and name its path")
        }
        for case let path? in [path, path.removingPercentEncoding] where !tree.contents.isEmpty {
            if tree.resolve(folder + path) != nil { return folder + path.drop { $0 == "/" } }
        }
        throw href.complaint("\(written) is not in the package; send an archive that holds it beside \(PlanValue.file)")
    }

    /// Checks lines of OVF's form, `SHA256(FILE)= DIGEST`. A manifest need not list every file.
    private func verify(_ manifest: [UInt8]) throws {
        guard manifest.count <= 4 << 20, let text = try? TextFile.decode(manifest) else {
            throw SourceError(file: Self.manifest, "\(Self.manifest) must be text of at most 4 MiB; make it again")
        }
        // A large file may be listed many times.
        var digests: [String: String] = [:]
        for (index, line) in text.split(omittingEmptySubsequences: false, whereSeparator: \.isNewline).enumerated()
        where !line.allSatisfy(\.isWhitespace) {
            func complaint(_ text: String) -> SourceError {
                SourceError([Remark(Finding(at: SourcePosition(file: Self.manifest, line: index + 1), text))])
            }
            // OpenSSL 3 writes SHA2-256.
            guard let open = line.firstIndex(of: "("), let close = line.lastIndex(of: ")"), open < close,
                ["SHA256", "SHA-256", "SHA2-256"].contains(line[..<open].uppercased().filter { !$0.isWhitespace })
            else { throw complaint("write the line as `SHA256(FILE)= DIGEST`, as `sha256sum --tag` does") }
            let name = String(line[open..<close].dropFirst())
            if (try? BundlePath(name))?.isLeftOut == true { continue }
            guard let path = tree.resolve(folder + name), let bytes = tree.contents[path]?.bytes else {
                throw complaint("\(name.prefix(200)) is not in the package; add it, or remove the line")
            }
            let digest = digests[path] ?? Digest.sha256(bytes).hexadecimal
            digests[path] = digest
            guard line[close...].lowercased().filter({ !$0.isWhitespace }) == ")=\(digest)" else {
                throw complaint(
                    "\(name) has the digest \(digest); it is damaged, or was changed after the manifest was made")
            }
        }
    }
}

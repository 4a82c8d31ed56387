import CloudModel
import ClusterPlanning
import Digests
import Foundation
import MachineBoot

/// The files from which a new cluster installs its machines: the packages, or their URL and their digests.
struct PackageSource {
    struct File {
        let folder: String
        let name: String
        let sha256: String

        func read() throws(BuildProblem) -> [UInt8] { try PackageSource.read("\(folder)/\(name)") }
    }

    private static let urlFile = "URL"
    private static let digestsFile = PackageSite.digestsFile

    let files: [File]
    /// The architectures for which all packages are there.
    let architectures: [String]

    /// - Parameter place: a folder or a URL.
    init(_ place: String, shell: SecureShell) async throws(BuildProblem) {
        var folder = place
        if folder.contains("://") {
            let digests: String
            do { digests = try await PackageSite.digests(at: folder, environment: shell.environment) } catch {
                throw BuildProblem(.packages, detail: error.detail)
            }
            try shell.write(digests, as: Self.digestsFile)
            try shell.write(folder + "\n", as: Self.urlFile)
            folder = shell.folder
        }
        let packages: [PackageFile]
        do { packages = try PackageFolder(folder).packages() } catch {
            throw BuildProblem(.packages, detail: error.detail.replacing(shell.folder, with: place))
        }
        let count = Set(packages.map(\.package)).count
        architectures = Dictionary(grouping: packages, by: \.architecture).filter { $0.value.count == count }.keys
            .sorted()
        guard access("\(folder)/\(Self.urlFile)", F_OK) == 0 else {
            files = packages.map { File(folder: folder, name: $0.name, sha256: $0.sha256) }
            return
        }
        var pointers: [File] = []
        for name in [Self.digestsFile, Self.urlFile] {
            let digest = Digest.sha256(try Self.read("\(folder)/\(name)")).hexadecimal
            pointers.append(File(folder: folder, name: name, sha256: digest))
        }
        files = pointers
    }

    private static func read(_ path: String) throws(BuildProblem) -> [UInt8] {
        guard let data = FileManager.default.contents(atPath: path) else {
            throw BuildProblem(.packages, detail: "\(path) cannot be read")
        }
        return Array(data)
    }
}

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
    private static let digestsFile = SignedSums.sumsFile

    let files: [File]
    /// The architectures for which all packages are there.
    let architectures: [String]
    /// The notice for packages that have passed without a signature; nil for signed ones.
    let notice: String?

    /// The machines install only files with the digests that are checked here, whatever the place has later.
    ///
    /// - Parameter standardPlace: the folder for an order that names no packages.
    init(of order: ClusterOrder, otherwise standardPlace: String, shell: SecureShell) async throws(BuildProblem) {
        let place = order.packages ?? standardPlace
        var folder = place
        var signed: SignedSums?
        if folder.contains("://") {
            let site: PackageSite
            do { site = try await PackageSite.read(at: folder, environment: shell.environment) } catch {
                throw BuildProblem(.packages, detail: error.detail)
            }
            signed = site.signed
            try shell.write(site.sums, as: Self.digestsFile)
            try shell.write(folder + "\n", as: Self.urlFile)
            folder = shell.folder
        } else {
            signed = PackageFolder(folder).signedSums()
        }
        let packages: [PackageFile]
        do { packages = try PackageFolder(folder).packages() } catch {
            throw BuildProblem(.packages, detail: error.detail.replacing(shell.folder, with: place))
        }
        let trust = PackageTrust(key: order.releaseKey, allowsUntrusted: order.allowUntrusted == true)
        let signer: String?
        do { signer = try trust.signer(of: packages, signed: signed) } catch {
            throw BuildProblem(.packages, detail: error.description)
        }
        notice = signer == nil ? trust.notice : nil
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

    /// Returns the files that a server is sent. With a URL, the server picks its own packages there.
    func wantedFiles(of server: Server) -> [File] {
        files.filter { file in
            guard let named = PackageFile(name: file.name) else { return true }
            return server.needs(named.package, builtFor: named.architecture)
        }
    }

    private static func read(_ path: String) throws(BuildProblem) -> [UInt8] {
        guard let data = FileManager.default.contents(atPath: path) else {
            throw BuildProblem(.packages, detail: "\(path) cannot be read")
        }
        return Array(data)
    }
}

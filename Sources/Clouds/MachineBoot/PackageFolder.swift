import CloudModel
import Digests
import Foundation
import Release
import Synchronization

/// One of the project's Debian packages, named `PACKAGE_VERSION_ARCHITECTURE.deb`.
package struct PackageFile: Hashable, Sendable {
    package let name: String
    package let package: String
    package let version: String
    package let architecture: String
    /// In hexadecimal.
    package internal(set) var sha256 = ""

    /// Returns nil for any other file. A name that passes needs no quotes, and leads out of no folder.
    package init?(name: String) {
        let parts = name.dropLast(".deb".count).split(separator: "_", omittingEmptySubsequences: false).map(String.init)
        guard name.hasSuffix(".deb"), name.utf8.count <= 200, name.hasOnlyLettersDigits(and: "._+~-"), parts.count == 3,
            Self.packages(for: MachineTemplate.Service.allCases).contains(parts[0])
        else { return nil }
        self.name = name
        package = parts[0]
        version = parts[1]
        architecture = parts[2]
    }

    /// Returns nil for any other file, as ``init(name:)`` does.
    package init?(name: String, sha256: String) {
        self.init(name: name)
        self.sha256 = sha256
    }

    /// The names of the packages that a machine with these services installs.
    package static func packages(for services: [MachineTemplate.Service]) -> [String] {
        ["gulpd"] + services.map(\.debianPackage)
    }

    /// Reads the output of `sha256sum`, and skips the lines of other files.
    package static func listed(in sums: String) -> [PackageFile] {
        sums.split(whereSeparator: \.isNewline).compactMap { line in
            let digest = line.prefix(64)
            guard digest.allSatisfy({ $0.isASCII && $0.isHexDigit }) else { return nil }
            var file = PackageFile(name: String(line.dropFirst(66)))
            file?.sha256 = digest.lowercased()
            return file
        }
    }

    /// Returns the files of the highest version, whatever its release.
    package static func newestBuild(among files: [PackageFile]) -> [PackageFile] {
        let newest = files.map(\.version).max { $0.compare($1, options: .numeric) == .orderedAscending }
        return files.filter { $0.version == newest }
    }

    /// Compares the versions of two builds. As for dpkg, `VERSION~quick` comes before `VERSION`.
    package static func isVersion(_ version: String, olderThan other: String) -> Bool {
        if other.hasPrefix(version + "~") { return false }
        return version.hasPrefix(other + "~") || version.compare(other, options: .numeric) == .orderedAscending
    }

    /// Whether its build has `gulp-setup`, which came with release 0.5.
    var hasSetupScript: Bool { version.compare("0.5", options: .numeric) != .orderedAscending }

    /// Whether it is a build of the release that this program belongs to.
    var isOfThisRelease: Bool { version.prefix { $0.isNumber || $0 == "." } == Release.version }
}

/// The folder with the packages for new machines. It has the files themselves, or `URL` and `SHA256SUMS` in their place.
package final class PackageFolder: Sendable {
    private struct Hashed {
        var attributes: [String]
        var sha256: String
    }

    package let path: String
    /// By name. A thousand machines must not cost a thousand reads of each file.
    private let hashes = Mutex<[String: Hashed]>([:])

    package init(_ path: String) { self.path = path }

    /// Returns the newest build of this release, for each package and architecture that such a machine may need.
    ///
    /// The file `BUILD`, which `megam upgrade` writes, names another one.
    ///
    /// An engine passes all packages on. An older release is never chosen, because the cluster may refuse its machines.
    package func packages(for services: [MachineTemplate.Service] = MachineTemplate.Service.allCases) throws(CloudError)
        -> [PackageFile]
    {
        let isListed = try url() != nil
        let found = isListed ? PackageFile.listed(in: try text(of: "SHA256SUMS")) : presentFiles()
        let stated = (try? text(of: "BUILD"))?.trimmingCharacters(in: .whitespacesAndNewlines)
        let builds =
            found.contains { $0.version == stated }
            ? found.filter { $0.version == stated } : found.filter(\.isOfThisRelease)
        let needed = PackageFile.packages(for: services)
        var newest: [[String]: PackageFile] = [:]
        for file in builds where needed.contains(file.package) || services.contains(.engine) {
            let rival = newest[[file.package, file.architecture]]?.version ?? ""
            if file.version.compare(rival, options: .numeric) == .orderedDescending {
                newest[[file.package, file.architecture]] = file
            }
        }
        var files = newest.values.sorted { $0.name < $1.name }
        if let missing = needed.first(where: { name in !files.contains { $0.package == name } }) {
            let other = found.first { $0.package == missing }.map { ", only \($0.version)" } ?? ""
            let names = needed.map { "\($0)_\(Release.version)*.deb" }.joined(separator: ", ")
            throw problem(
                "\(path)\(isListed ? "/SHA256SUMS" : "") has no package \(missing) of release \(Release.version)\(other)",
                isListed ? "add the digests of \(names) there" : "copy \(names) there, on every machine with an engine")
        }
        for index in files.indices where !isListed { files[index].sha256 = try digest(of: files[index].name) }
        return files
    }

    /// Returns the packages for a pool's machine, and throws if the machine would not find its own among them.
    ///
    /// - Parameter architecture: that of the machine's size; nil if the cloud does not say.
    func packages(of machine: PoolMachine, architecture: String?) throws(CloudError) -> [PackageFile] {
        let files = try packages(for: machine.template.services)
        guard let architecture else { return files }
        let own = Set(files.filter { $0.architecture == architecture }.map(\.package))
        let needed = PackageFile.packages(for: machine.template.services)
        guard let other = files.first(where: { needed.contains($0.package) && !own.contains($0.package) }) else {
            return files
        }
        let isListed = try url() != nil
        let place = isListed ? "\(path)/SHA256SUMS" : path
        let name = "\(other.package)_\(other.version)_\(architecture).deb"
        let fix = isListed ? "add the digest of \(name)" : "copy \(name)"
        throw problem(
            "the size \(machine.template.size) of the pool \(machine.pool) needs packages for \(architecture), which \(place) lacks",
            "\(fix) there, on every machine with an engine, or give the pool another --size")
    }

    /// Returns the files of the folder's highest version, with their digests.
    package func newestBuild() throws(CloudError) -> [PackageFile] {
        var files = PackageFile.newestBuild(among: presentFiles())
        for index in files.indices { files[index].sha256 = try digest(of: files[index].name) }
        return files
    }

    /// Returns nil if the folder has no signature. A file that cannot be read makes the signature wrong.
    package func signedSums() -> SignedSums? {
        let file = "\(path)/\(SignedSums.signatureFile)"
        guard FileManager.default.fileExists(atPath: file) else { return nil }
        let signature: Data? = try? FileHandle(forReadingAtPath: file)?.read(upToCount: 1_024)
        let sums: String? = try? text(of: SignedSums.sumsFile)
        let key: String? = try? text(of: SignedSums.keyFile)
        return SignedSums(sums: sums ?? "", signature: [UInt8](signature ?? Data()), key: key ?? "")
    }

    /// Returns the content of the file `URL`, with a slash at its end; nil if the folder has the packages itself.
    package func url() throws(CloudError) -> String? {
        guard FileManager.default.fileExists(atPath: path + "/URL") else { return nil }
        let url = try text(of: "URL").trimmingCharacters(in: .whitespacesAndNewlines)
        guard url.hasPrefix("http://") || url.hasPrefix("https://"), url.utf8.count <= 500,
            url.hasOnlyLettersDigits(and: "._~:/%+=-[]")
        else {
            throw problem("\(path)/URL has no URL of a folder", "write http://HOST/PATH/ or https://…, without a login")
        }
        return url.hasSuffix("/") ? url : url + "/"
    }

    private func presentFiles() -> [PackageFile] {
        ((try? FileManager.default.contentsOfDirectory(atPath: path)) ?? []).sorted()
            .compactMap { PackageFile(name: $0) }
    }

    private func text(of name: String) throws(CloudError) -> String {
        try read(name) { String(decoding: try $0.read(upToCount: 1 << 20) ?? Data(), as: UTF8.self) }
    }

    private func digest(of name: String) throws(CloudError) -> String {
        try read(name) { file in
            var status = stat()
            fstat(file.fileDescriptor, &status)
            let changed = status.st_ctim
            let attributes = ["\(status.st_ino)", "\(status.st_size)", "\(changed.tv_sec).\(changed.tv_nsec)"]
            if let known = hashes.withLock({ $0[name] }), known.attributes == attributes { return known.sha256 }
            let hash = SHA256()
            while let part = try file.read(upToCount: 1 << 20), !part.isEmpty { hash.add(Array(part)) }
            let sha256 = hash.finish().hexadecimal
            hashes.withLock { $0[name] = Hashed(attributes: attributes, sha256: sha256) }
            return sha256
        }
    }

    private func read(_ name: String, _ body: (FileHandle) throws -> String) throws(CloudError) -> String {
        if let file = FileHandle(forReadingAtPath: "\(path)/\(name)") {
            defer { try? file.close() }
            if let result = try? body(file) { return result }
        }
        throw problem("\(path)/\(name) cannot be read", "put the file there, and let all users read it")
    }

    private func problem(_ detail: String, _ advice: String) -> CloudError {
        CloudError(.setting, "--packages", detail: detail, advice: advice)
    }
}

import ComponentFiles
import Foundation
import LocalNode

/// Adds the authorities that an image trusts to the roots of its run, which replace the image's bundle for most programs.
enum ImageRoots {
    /// The bundles of Debian and Alpine, of Red Hat, and of SUSE.
    private static let bundles = [
        "/etc/ssl/certs/ca-certificates.crt", "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem",
        "/var/lib/ca-certificates/ca-bundle.pem",
    ]
    private static let mostBytes = 2 << 20

    /// Reads the bundle of a container that is attached to, and has not started yet.
    static func add(of container: String, on engine: ContainerEngine, mounts: [ContainerSettings.Mount]) async {
        guard let folder = mounts.first(where: { $0.target == ContainerPlan.credentialsInside })?.source else { return }
        // podman creates the first process when we attach, and holds it until the start, so the files can be read through
        // /proc. Docker has no process yet, and must be asked for an archive.
        let pid = Kernel.confirm((try? await engine.state(of: container))?.pid, inContainer: container)
        for path in bundles {
            var bundle = pid.flatMap { read(path, below: "/proc/\($0)/root") }
            if bundle == nil { bundle = try? await engine.archive(of: path, in: container) }
            let found = certificates(in: bundle ?? Data())
            guard !found.isEmpty else { continue }
            do {
                try replaceFile("\(folder)/\(CredentialFile.imageRoots)", found, mode: 0o644)
                let roots = "\(folder)/\(CredentialFile.roots)"
                try replaceFile(roots, (readSmallFile(roots, limitBytes: 16 << 20) ?? []) + found, mode: 0o644)
            } catch { RunLog.say("the image's authorities are not among the run's roots: \(error)") }
            return
        }
    }

    /// Reads a file without the engine, because podman starts a program for each archive, also of a missing file.
    ///
    /// - Returns: no bytes for a missing file, and nil if the engine must be asked, as for a symlink.
    static func read(_ path: String, below root: String) -> Data? {
        // Under a runtime with a kernel of its own, the process has another root than the container.
        guard (try? ComponentFile(root, ContainerPlan.credentialsInside)) != nil else { return nil }
        let found: ComponentFile
        do { found = try ComponentFile(root, path) } catch { return error.isMissing ? Data() : nil }
        guard let file = found.open() else { return nil }
        defer { close(file) }
        return readAll(file, limitBytes: mostBytes).map { Data($0) }
    }

    /// Returns the complete certificates in PEM, which may be inside a tar archive. One bad block would spoil the file for OpenSSL.
    static func certificates(in bytes: Data) -> [UInt8] {
        let (begin, end) = ("-----BEGIN CERTIFICATE-----", "-----END CERTIFICATE-----")
        var found: [UInt8] = []
        var block: [String]?
        for bytes in bytes.prefix(mostBytes).split(whereSeparator: { $0 == 0 || $0 == 10 || $0 == 13 }) {
            let line = String(decoding: bytes, as: UTF8.self)
            if line == begin {
                block = []
            } else if line != end {
                block?.append(line)
            } else if let lines = block.take(), Data(base64Encoded: lines.joined())?.isEmpty == false {
                found += ([begin] + lines + [end, ""]).joined(separator: "\n").utf8
            }
        }
        return found
    }
}

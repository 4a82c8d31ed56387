import Foundation
import NodeKit

/// Adds the authorities that an image trusts to the roots of its run, which replace the image's bundle for most programs.
enum ImageRoots {
    /// The bundles of Debian and Alpine, of Red Hat, and of SUSE.
    private static let bundles = [
        "/etc/ssl/certs/ca-certificates.crt", "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem",
        "/var/lib/ca-certificates/ca-bundle.pem",
    ]
    private static let mostBytes = 2 << 20

    /// Reads the bundle of a container that has not started yet.
    static func add(of container: String, on engine: ContainerEngine, mounts: [ContainerSettings.Mount]) async {
        guard let folder = mounts.first(where: { $0.target == ContainerPlan.credentialsInside })?.source else { return }
        for path in bundles {
            let found = certificates(in: (try? await engine.archive(of: path, in: container)) ?? Data())
            guard !found.isEmpty else { continue }
            do {
                try replaceFile("\(folder)/\(CredentialFile.imageRoots)", found, mode: 0o644)
                let roots = "\(folder)/\(CredentialFile.roots)"
                try replaceFile(roots, (readSmallFile(roots, limitBytes: 16 << 20) ?? []) + found, mode: 0o644)
            } catch { RunLog.say("the image's authorities are not among the run's roots: \(error)") }
            return
        }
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

import ArgumentParser
import ClusterPlanning
import Foundation
import MachineBoot

/// The flags that say whose packages a command may install.
struct TrustFlags: ParsableArguments {
    @Option(
        help: ArgumentHelp(
            "The key that must have signed the packages: its fingerprint, or its file. It replaces a pinned key.",
            valueName: "key"))
    var releaseKey: String?
    @Flag(help: "Accept the packages this once without checking a signature.") var allowUntrusted = false

    var isGiven: Bool { releaseKey != nil || allowUntrusted }

    /// Returns the person's wish, with the key as a fingerprint.
    func trust() throws -> PackageTrust {
        guard let releaseKey else { return PackageTrust(key: nil, allowsUntrusted: allowUntrusted) }
        guard !allowUntrusted else { throw CommandFailure(.usage, "give --release-key or --allow-untrusted, not both") }
        if ClusterOrder.isFingerprint(releaseKey.lowercased()) {
            return PackageTrust(key: releaseKey.lowercased(), allowsUntrusted: false)
        }
        let start: Data? = try? FileHandle(forReadingAtPath: releaseKey)?.read(upToCount: 4_096)
        guard let fingerprint = SignedSums.fingerprint(ofKey: String(decoding: start ?? Data(), as: UTF8.self)) else {
            throw CommandFailure(
                .usage, "--release-key: give a fingerprint of 32 hexadecimal digits, or the file release-key.pem")
        }
        return PackageTrust(key: fingerprint, allowsUntrusted: false)
    }
}

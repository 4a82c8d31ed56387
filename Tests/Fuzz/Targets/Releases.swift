import MachineBoot

/// The parsers of a release's key and sums, which come from any web server.
extension FuzzTarget {
    static let releases = [FuzzTarget(name: "release", mutations: 5_000) { bytes in try readAsRelease(bytes) }]

    /// The input is a key, a `#`, and the sums. Its last 64 bytes are also the signature.
    private static func readAsRelease(_ bytes: [UInt8]) throws {
        let parts: [String] = bytes.split(separator: UInt8(ascii: "#"), maxSplits: 1).map {
            String(decoding: $0, as: UTF8.self)
        }
        let signed = SignedSums(sums: parts.last ?? "", signature: Array(bytes.suffix(64)), key: parts.first ?? "")
        let files = PackageFile.listed(in: signed.sums)
        for file in files { try expect(!file.name.utf8.contains(UInt8(ascii: "/")), "a name leads out of no folder") }
        let trust = PackageTrust(key: String(repeating: "0", count: 32), allowsUntrusted: false)
        do { _ = try trust.signer(of: files, signed: signed) } catch { return }
        throw Finding("packages have passed without the expected key's signature")
    }
}

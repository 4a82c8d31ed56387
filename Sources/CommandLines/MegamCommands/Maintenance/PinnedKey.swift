import AtomicFiles
import Foundation
import MachineBoot

/// The release key that this computer has pinned. install.sh reads and writes the same file.
///
/// Its first line is the fingerprint. The others are the places that had signed packages, where unsigned ones are
/// refused: an attacker would otherwise only have to delete the signature.
struct PinnedKey {
    private static let mostPlaces = 100

    /// Nil if the environment names no folder for settings.
    private let folder: String?
    private let console: any Console

    init(_ environment: [String: String], _ console: any Console) {
        folder = LoginFile(environment)?.folder
        self.console = console
    }

    /// Checks packages, and pins their key at its first use. Returns the key that must have signed them, if any.
    ///
    /// - Parameters:
    ///   - offer: nil if this computer cannot read the place. The one that reads it must then insist on the returned key.
    ///   - wish: from the flags.
    ///   - clusterKey: the key that the cluster knows. It counts before this computer's.
    ///   - replacesPin: false while a cluster may still refuse the packages. Another key than the pinned one is then not kept.
    func check(
        _ offer: PackageOffer?, at given: String, wish: PackageTrust, clusterKey: String?, replacesPin: Bool = true
    ) throws -> String? {
        if wish.allowsUntrusted { return nil }
        let lines = try read()
        // Under sudo, install.sh has pinned the key for root alone.
        let installedKey: String? = PackageOffer.keyOfInstallation
        let pinned: String? = lines.first ?? installedKey
        var trust = PackageTrust(key: wish.key ?? clusterKey, allowsUntrusted: false)
        guard let offer else { return trust.key ?? pinned }

        let place = PackageOffer.absolute(given.hasSuffix("/") ? String(given.dropLast()) : given)
        let places = Array(lines.dropFirst())
        let wasSigned = places.contains(place) || (installedKey != nil && place == PackageOffer.placeOfInstallation)
        if trust.key == nil, offer.signed != nil || wasSigned { trust.key = pinned }
        let found: String?
        do { found = try trust.signer(of: offer.files, signed: offer.signed) } catch {
            throw CommandFailure(.failed, printable("the packages of \(place) are refused: \(error)"))
        }
        guard let signer = found else { return nil }

        if signer == pinned {
            if !places.contains(place) { write(signer, places: places + [place]) }
        } else if pinned == nil || (wish.key != nil && replacesPin), write(signer, places: places + [place]) {
            let advice = wish.key == nil ? "; compare it with the one that the maintainer has published" : ""
            console.writeError("note: this computer has pinned the release key \(signer)\(advice)\n")
        }
        return signer
    }

    private func read() throws -> [String] {
        guard let folder, FileManager.default.fileExists(atPath: folder + "/release-key") else { return [] }
        guard let text = try? String(contentsOfFile: folder + "/release-key", encoding: .utf8) else {
            throw CommandFailure(.failed, "\(folder)/release-key cannot be read; repair it, or move it away")
        }
        return text.split(whereSeparator: \.isNewline).map { String($0) }
    }

    /// Returns whether the key was written. A failure is only a warning, because a job with a read-only home must still be
    /// able to upgrade a cluster.
    @discardableResult
    private func write(_ key: String, places: [String]) -> Bool {
        guard let folder else { return false }
        let lines: [String] = [key] + Array(places.suffix(Self.mostPlaces))
        let bytes = Array((lines.joined(separator: "\n") + "\n").utf8)
        try? FileManager.default.createDirectory(
            atPath: folder, withIntermediateDirectories: true, attributes: [.posixPermissions: 0o700])
        do { try AtomicFile.replace(folder + "/release-key", with: bytes, isDurable: true) } catch {
            console.complain(printable("warning: the release key \(key) cannot be pinned: \(error)"))
            return false
        }
        return true
    }
}

import CloudModel
import Foundation
import MachineBoot

/// The packages in a folder or at a URL, as this computer finds them.
struct PackageOffer {
    /// The files of the highest version.
    var files: [PackageFile]
    var signed: SignedSums?

    /// install.sh notes beside this program from where it has installed it.
    static var placeOfInstallation: String? { noteOfInstallation("packages-place") }

    /// The fingerprint of the key that had signed at that place; nil if install.sh has checked none.
    static var keyOfInstallation: String? { noteOfInstallation("release-key") }

    private static func noteOfInstallation(_ name: String) -> String? {
        guard let program = try? FileManager.default.destinationOfSymbolicLink(atPath: "/proc/self/exe") else {
            return nil
        }
        let prefix = URL(fileURLWithPath: program).deletingLastPathComponent().deletingLastPathComponent().path
        let note = try? String(contentsOfFile: prefix + "/share/megam/" + name, encoding: .utf8)
        return note?.split(whereSeparator: \.isNewline).first.map(String.init)
    }

    static func absolute(_ place: String) -> String {
        place.contains("://") ? place : URL(fileURLWithPath: place).standardized.path
    }

    static func read(at place: String, environment: [String: String]) async throws -> PackageOffer {
        do throws(CloudError) {
            if place.contains("://") {
                let site = try await PackageSite.read(at: place, environment: environment)
                return PackageOffer(files: site.newestBuild, signed: site.signed)
            }
            let folder = PackageFolder(place)
            return PackageOffer(files: try folder.newestBuild(), signed: folder.signedSums())
        } catch {
            throw CommandFailure(.usage, "--packages: \(error.detail)")
        }
    }
}

import AtomicFiles
import Foundation

/// A private, temporary folder for the files of TLS, which the server reads again when they change.
struct KeyFolder: Sendable {
    private let path = FileManager.default.temporaryDirectory.path + "/megam-gateway-\(UUID())"
    private let flag: String

    /// It has the certificate and the key.
    var keyPairFile: String { path + "/https.pem" }
    var authorityFile: String { path + "/ca.crt" }

    /// - Parameter flag: the flag that needs the folder, for errors.
    init(for flag: String) throws {
        self.flag = flag
        try make()
    }

    func remove() { try? FileManager.default.removeItem(atPath: path) }

    func write(_ pem: String, to file: String) throws {
        try make()
        try AtomicFile.replace(file, with: Array(pem.utf8), isDurable: false)
    }

    /// Makes the folder, also after a cleaner of temporary files has removed it. Another user's folder is refused.
    private func make() throws {
        var status = stat()
        guard mkdir(path, 0o700) == 0 || errno == EEXIST, lstat(path, &status) == 0, status.st_uid == geteuid() else {
            throw Failure(description: "\(flag): cannot make \(path); name a writable directory by TMPDIR")
        }
    }
}

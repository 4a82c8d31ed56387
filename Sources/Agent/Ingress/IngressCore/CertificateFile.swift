import Digests
import LaunchRecords

/// A host's certificate with its key, as HAProxy reads it.
package struct CertificateFile: Hashable, Sendable {
    /// The path in the ingress node's directory. It follows from host and content, so no file ever changes.
    package let path: String
    /// nil unless the text is safe to pass through HAProxy's socket, where an empty line would begin the next command.
    package let pem: String?

    package static let folder = "certificates"
    /// HAProxy's socket takes no more in one command.
    static let maximumBytes = 15_000

    package init(host: String, pem: String) {
        path = "\(Self.folder)/\(Digest.sha256(Array("\(host)\n\(pem)".utf8)).prefix(16).hexadecimal).pem"
        let lines = pem.utf8.split(separator: UInt8(ascii: "\n"))
        let isSafe = !lines.isEmpty && pem.utf8.count <= Self.maximumBytes && lines.allSatisfy(Self.isPlain)
        self.pem = isSafe ? lines.map { String(decoding: $0, as: UTF8.self) + "\n" }.joined() : nil
    }

    /// An encrypted key is not among them, because OpenSSL would ask a terminal for its password.
    private static let marks = ["CERTIFICATE", "PRIVATE KEY", "RSA PRIVATE KEY", "EC PRIVATE KEY", "EC PARAMETERS"]
        .flatMap { ["-----BEGIN \($0)-----", "-----END \($0)-----"] }

    private static func isPlain(_ line: Substring.UTF8View) -> Bool {
        line.allSatisfy { $0.isLetterOrDigit || "+/=".utf8.contains($0) }
            || marks.contains { $0.utf8.elementsEqual(line) }
    }
}

extension UInt8 {
    var isLetterOrDigit: Bool { (0x61...0x7A).contains(self | 0x20) || (0x30...0x39).contains(self) }
}

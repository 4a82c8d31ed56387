import Certificates
import Foundation

/// A sealed value as it is stored: `NUL sealed:KEY-ID LABEL LF`, then the nonce, the cipher text and the tag of AES-256-GCM.
///
/// No JSON and no stored secret begins with NUL. The first line and the name under which the value is stored are authenticated,
/// so the value opens under no other name.
package struct SealedValue: Sendable {
    private static let mark = Array("\0sealed:".utf8)
    private static let idBytes = 16
    private static let maxLabelBytes = 32
    private static let lineEnd = UInt8(ascii: "\n")

    /// The id of the cluster's sealing key, from which the value's key is derived.
    package let keyID: String
    private let header: ArraySlice<UInt8>
    private let body: ArraySlice<UInt8>

    /// Whether the bytes begin as a sealed value does. They may be damaged all the same.
    package static func isMarked(_ bytes: [UInt8]) -> Bool { bytes.first == 0 && bytes.starts(with: mark) }

    /// Returns nil for a plain value, and for one whose first line is damaged.
    package init?(_ bytes: [UInt8]) {
        let idEnd = Self.mark.count + Self.idBytes
        guard Self.isMarked(bytes),
            let end = bytes.dropFirst(idEnd).prefix(Self.maxLabelBytes + 1).firstIndex(of: Self.lineEnd)
        else { return nil }
        keyID = String(decoding: bytes[Self.mark.count..<idEnd], as: UTF8.self)
        header = bytes[...end]
        body = bytes[(end + 1)...]
    }

    /// - Parameter key: the scope's key, derived from the sealing key with the id `keyID`.
    package static func seal(_ plain: [UInt8], named name: [UInt8], by key: SecretKey, keyID: String) -> [UInt8] {
        let header = mark + keyID.utf8 + label(of: plain, named: name).utf8 + [lineEnd]
        return header + key.seal(plain, context: header + name)
    }

    /// Returns nil if the key or the name is another one, or if the value was changed.
    package func open(named name: [UInt8], by key: SecretKey) -> [UInt8]? {
        key.open(Array(body), context: Array(header) + name)
    }

    /// Returns the plain label that marks the report of a stopped instance, or an empty text. A full store still accepts
    /// such a report, and must recognise it without opening the value.
    private static func label(of plain: [UInt8], named name: [UInt8]) -> String {
        struct Report: Decodable { let state: String }
        guard name.starts(with: "/megam/reports/".utf8),
            (try? JSONDecoder().decode(Report.self, from: Data(plain)))?.state == "stopped"
        else { return "" }
        return #"{"state":"stopped"}"#
    }
}

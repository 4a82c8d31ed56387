import Foundation

/// Base64 with the alphabet for URLs and without padding (RFC 7515, appendix C).
package enum Base64URL {
    package static func text(_ bytes: [UInt8]) -> String {
        Data(bytes).base64EncodedString().replacing("+", with: "-").replacing("/", with: "_").replacing("=", with: "")
    }

    /// Returns nil unless `text` is the one spelling of its bytes.
    package static func bytes(_ text: ArraySlice<UInt8>) -> [UInt8]? {
        let standard = String(decoding: text, as: UTF8.self).replacing("-", with: "+").replacing("_", with: "/")
        let padding = String(repeating: "=", count: (4 - text.count % 4) % 4)
        guard let bytes = Data(base64Encoded: standard + padding).map(Array.init) else { return nil }
        // Foundation also accepts the other alphabet, padding, and stray bits in the last character.
        return Self.text(bytes).utf8.elementsEqual(text) ? bytes : nil
    }
}

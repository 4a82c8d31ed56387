import Glibc

/// An IP address or a host name, in the one spelling that a certificate gives back.
package struct CertifiedHost: Hashable, Sendable {
    package let text: String
    package let isAddress: Bool

    /// Returns nil for a text that a certificate cannot carry, for a wildcard and for an unspecified address.
    package init?(_ text: String) {
        guard !text.utf8.contains(0) else { return nil }
        // Browsers read `10.0.0.1.` as an address. As a name, it would come back from a certificate as that address.
        let undotted = text.hasSuffix(".") ? String(text.dropLast()) : text
        for (family, count, written) in [(AF_INET, 4, undotted), (AF_INET6, 16, text)] {
            var bytes = [UInt8](repeating: 0, count: count)
            guard inet_pton(family, written, &bytes) == 1 else { continue }
            // Go takes an IPv4 address and its mapped form for the same host.
            if bytes.starts(with: Self.mappedStart) { bytes.removeFirst(Self.mappedStart.count) }
            guard bytes.contains(where: { $0 != 0 }), let spelt = Self.text(ofAddress: bytes) else { return nil }
            self.text = spelt
            isAddress = true
            return
        }
        let name = undotted.lowercased()
        let labels = name.split(separator: ".", omittingEmptySubsequences: false)
        guard name.utf8.count <= 253, labels.allSatisfy(Self.isLabel) else { return nil }
        self.text = name
        isAddress = false
    }

    private init(wildcardBelow parent: CertifiedHost) {
        text = "*." + parent.text
        isAddress = false
    }

    /// Returns nil unless the text is `*.` and a host name.
    package static func wildcard(_ text: String) -> CertifiedHost? {
        guard text.hasPrefix("*."), let parent = CertifiedHost(String(text.dropFirst(2))), !parent.isAddress else {
            return nil
        }
        return CertifiedHost(wildcardBelow: parent)
    }

    package var isLoopback: Bool { isAddress ? text.hasPrefix("127.") || text == "::1" : text == "localhost" }

    /// Returns the valid ones, sorted and each once.
    package static func list(_ texts: [String]) -> [CertifiedHost] {
        Set(texts.compactMap(CertifiedHost.init)).sorted { $0.text < $1.text }
    }

    private static let mappedStart: [UInt8] = [0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0xff, 0xff]

    private static func isLabel(_ label: Substring) -> Bool {
        (1...63).contains(label.utf8.count)
            && label.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || $0 == "-" || $0 == "_") }
    }

    static func text(ofAddress bytes: [UInt8]) -> String? {
        var text = [CChar](repeating: 0, count: Int(INET6_ADDRSTRLEN))
        guard bytes.count == 4 || bytes.count == 16,
            inet_ntop(bytes.count == 4 ? AF_INET : AF_INET6, bytes, &text, socklen_t(text.count)) != nil
        else { return nil }
        return String(decoding: text.prefix { $0 != 0 }.map(UInt8.init(bitPattern:)), as: UTF8.self)
    }
}

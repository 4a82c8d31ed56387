import Certificates
import Foundation

/// The one URL by which a machine joins a secure cluster: `BASE#ROLE.SECRET.size3` or `BASE#ROLE.SECRET.pinFINGERPRINT`.
///
/// The fragment is never sent anywhere. Printing the value leaves it out; ``text`` has it.
package struct JoinURL: Hashable, Sendable, CustomStringConvertible {
    /// Where the machine looks for the cluster.
    package enum Base: Hashable, Sendable {
        case discovery(String)
        /// `gulp://HOST:PORT,HOST:PORT`: the client ports of members.
        case members([String])
    }

    /// How the machine knows the right cluster.
    package enum Anchor: Hashable, Sendable {
        /// The URL was made before the authority, so the secret is the only proof. The value is the number of founders.
        case founders(Int)
        /// The fingerprint of an authority of the cluster. Such a URL never founds one.
        case pin(String)
    }

    package struct Invalid: Error, Hashable, CustomStringConvertible {
        package let description: String
    }

    package let base: Base
    package let role: Machine.Role
    package let secret: SecretKey
    package let anchor: Anchor

    private static let membersScheme = "gulp://"

    package init(base: Base, role: Machine.Role, secret: SecretKey, anchor: Anchor) {
        self.base = base
        self.role = role
        self.secret = secret
        self.anchor = anchor
    }

    /// Whether a text looks like a join URL, even a damaged one. Such a text must never be used as an open cluster's URL.
    package static func isMeant(by text: String) -> Bool {
        text.utf8.contains(UInt8(ascii: "#")) || text.hasPrefix(membersScheme) || hidingSecrets(in: text) != text
    }

    /// Returns a message without the secrets of such URLs, which a person may have given to the wrong flag.
    package static func hidingSecrets(in text: String) -> String {
        Machine.Role.allCases.reduce(text) { text, role in
            let start = role.rawValue + "."
            let parts = text.components(separatedBy: start)
            let rest = parts.dropFirst().map { part in
                let digits = part.prefix(while: \.isHexDigit)
                return digits.count < 24 ? part : "…" + part[digits.endIndex...]
            }
            return (parts.prefix(1) + rest).joined(separator: start)
        }
    }

    /// The error never quotes the text.
    package init(_ text: String) throws(Invalid) {
        let advice = "copy the whole URL, in quotes; `gulpctl join-url` shows it"
        let halves = text.trimmingCharacters(in: .whitespacesAndNewlines).split(separator: "#", maxSplits: 1)
        guard halves.count == 2 else { throw Invalid(description: "the URL lacks its secret after #; \(advice)") }
        let fields = halves[1].split(separator: ".", omittingEmptySubsequences: false)
        guard fields.count == 3, let role = Machine.Role(rawValue: String(fields[0])),
            let secret = SecretKey(text: fields[1]), let anchor = Self.anchor(fields[2], role)
        else { throw Invalid(description: "the URL's part after # is cut short or changed; \(advice)") }
        let start = String(halves[0])
        let members = start.dropFirst(Self.membersScheme.count).split(whereSeparator: { $0 == "," || $0 == "/" })
        if start.hasPrefix(Self.membersScheme), !members.isEmpty, case .pin = anchor {
            base = .members(members.map(String.init))
        } else if start.hasPrefix("http://") || start.hasPrefix("https://") {
            base = .discovery(start)
        } else {
            throw Invalid(description: "the URL names neither a discovery service nor members; \(advice)")
        }
        self.role = role
        self.secret = secret
        self.anchor = anchor
    }

    private static func anchor(_ field: Substring, _ role: Machine.Role) -> Anchor? {
        if field.hasPrefix("size"), role == .voter, let size = Int(field.dropFirst(4)), (1...1000).contains(size) {
            return .founders(size)
        }
        let pin = field.dropFirst(3).lowercased()
        return field.hasPrefix("pin") && pin.utf8.count == 32 && pin.allSatisfy(\.isHexDigit) ? .pin(pin) : nil
    }

    /// The whole URL, with its secret.
    package var text: String {
        let last =
            switch anchor {
            case .founders(let size): "size\(size)"
            case .pin(let pin): "pin\(pin)"
            }
        return "\(description)#\(role.rawValue).\(secret.text).\(last)"
    }

    package var description: String {
        switch base {
        case .discovery(let url): url
        case .members(let addresses): Self.membersScheme + addresses.joined(separator: ",")
        }
    }
}

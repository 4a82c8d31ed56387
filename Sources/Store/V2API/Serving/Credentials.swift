import Certificates
import Foundation

/// The content of a request's `Authorization` header.
enum Credentials: Equatable {
    case none
    /// Any token that the JSON gateway takes.
    case token(String)
    /// HTTP Basic.
    case password(user: String, password: String)

    /// Returns nil for Basic credentials that cannot be read.
    init?(header: String?) {
        guard let header else {
            self = .none
            return
        }
        let scheme = "basic "
        guard header.prefix(scheme.count).lowercased() == scheme else {
            self = .token(header)
            return
        }
        guard let bytes = Data(base64Encoded: String(header.dropFirst(scheme.count))),
            let colon = bytes.firstIndex(of: UInt8(ascii: ":"))
        else { return nil }
        self = .password(user: bytes[..<colon].text, password: bytes[colon...].dropFirst().text)
    }

    /// Returns the assembly of which the caller claims to be a component.
    ///
    /// The claim is not verified. It only chooses the keys that are asked for, and the store judges each call.
    func assembly(certified: Identity?) -> String? {
        let identity: Identity? =
            switch self {
            case .none: certified
            case .token(let token): RunToken(text: String(token.trimmingPrefix("Bearer ")))?.identity
            case .password: nil
            }
        guard case .component(let instance, _, _) = identity else { return nil }
        return String(instance.prefix { $0 != "." })
    }
}

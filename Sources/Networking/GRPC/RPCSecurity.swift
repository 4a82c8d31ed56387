import NIOCore
import TLS

/// Whether a listener's connections use TLS.
public enum RPCSecurity: Sendable {
    case plain
    case tls(TLSServer)
    /// The first byte of each connection decides.
    case both(TLSServer)

    /// Adds the handlers that come before the protocol's.
    func prepare(_ channel: any Channel) throws {
        switch self {
        case .plain: break
        case .tls(let server): try server.secure(channel, offersHTTP2: true)
        case .both(let server): try server.secureIfAsked(channel, offersHTTP2: true)
        }
    }
}

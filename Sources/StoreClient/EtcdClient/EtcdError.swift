import GRPC
import TLS

/// Why a call failed: the code and the text that the server gave, or the client's own.
///
/// Besides this, the client's functions throw only `CancellationError`, when their task is cancelled.
public struct EtcdError: Error, Sendable, Hashable, CustomStringConvertible {
    public typealias Code = GRPCStatus.Code

    /// gRPC's code.
    public var code: Code
    /// etcd's text, letter for letter, if the server refused the call.
    public var message: String
    /// Whether the store may have been changed all the same: the answer was lost, or did not come in time.
    /// False is a promise that nothing was changed.
    public var mayHaveBeenExecuted: Bool
    /// Where the call has failed. It is not part of the error's equality.
    package var origin = RPCError.Origin.server
    /// Why TLS has failed, if no endpoint could be reached for that reason. It is not part of the error's equality.
    public internal(set) var tlsFailure: TLSFailure?

    /// Why a TLS connection could not be established.
    public enum TLSFailure: Sendable, Hashable {
        /// The server's certificate has expired, has another name, or is not from a trusted authority.
        case serverNotTrusted
        /// The server has refused the client's certificate, or demands one.
        case clientRefused
        /// The handshake has failed for another reason. The port may be a plain one.
        case handshakeFailed
    }

    public init(_ code: Code, _ message: String, mayHaveBeenExecuted: Bool = false) {
        self.code = code
        self.message = message
        self.mayHaveBeenExecuted = mayHaveBeenExecuted
    }

    package init(_ error: RPCError, mayHaveBeenExecuted: Bool = false) {
        self.init(error.code, error.message, mayHaveBeenExecuted: mayHaveBeenExecuted)
        origin = error.origin
        tlsFailure = error.tlsFailure.flatMap { TLSFailure($0.reason) }
    }

    /// An error that the client has found by itself.
    init(local code: Code, _ message: String) {
        self.init(code, message)
        origin = .client
    }

    /// Whether the store could not be reached, had no leader, or did not answer in time.
    package var isOutage: Bool { code == .unavailable || code == .deadlineExceeded }

    public var description: String {
        "\(message) (\(code.name)\(mayHaveBeenExecuted ? ", may have been executed" : ""))"
    }

    public static func == (a: Self, b: Self) -> Bool {
        a.code == b.code && a.message == b.message && a.mayHaveBeenExecuted == b.mayHaveBeenExecuted
    }

    public func hash(into hasher: inout Hasher) {
        hasher.combine(code)
        hasher.combine(message)
    }

    static let clientClosed = EtcdError(.cancelled, "the client is closed")
}

extension EtcdError.TLSFailure {
    /// Returns nil for a connection that was lost or slow, which is an outage like any other.
    fileprivate init?(_ reason: TLSError.Reason) {
        switch reason {
        case .timedOut, .closed, .overloaded: return nil
        case .expired, .notYetValid, .revoked, .unknownAuthority, .wrongUsage, .wrongName, .badCertificate:
            self = .serverNotTrusted
        case .refusedByPeer: self = .clientRefused
        default: self = .handshakeFailed
        }
    }
}

extension RPCError {
    package init(_ error: EtcdError) { self.init(error.code, error.message, origin: error.origin) }
}

/// The client's side of TLS 1.2 and 1.3 for NIO channels, by the system's OpenSSL.
///
/// A ``TLSClient`` holds the trusted authorities and the client's own certificate, and puts a handler into a channel. OpenSSL is set up only when
/// the first client is made, so a process that speaks no TLS pays nothing for it.
import COpenSSL

/// A file could not be used, or one side rejected the other. Trying again does not help.
public struct TLSError: Error, CustomStringConvertible {
    public let description: String

    /// Appends the reason that OpenSSL has queued for this thread, unless one is given, and empties the queue.
    init(_ text: String, reason: UnsafePointer<CChar>? = nil) {
        let reason = reason ?? ERR_reason_error_string(ERR_get_error())
        ERR_clear_error()
        description = reason.map { "\(text): \(String(cString: $0))" } ?? text
    }
}

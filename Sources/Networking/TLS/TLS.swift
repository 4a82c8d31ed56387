/// TLS 1.2 and 1.3 for NIO channels, by the system's OpenSSL.
///
/// A ``TLSServer`` or ``TLSClient`` is made once from its settings, and puts a handler into each channel.
///
///     files ──▶ ContextSource ──▶ TLSContext ──▶ TLSSession ◀──▶ TLSHandler ◀──▶ the channel
///               notices changes   one version    one connection  on the event loop
///
/// Guarantees:
/// - Every handshake uses the files as they are then. A key pair or a bundle of authorities that cannot be used leaves
///   the last good one in place. A revocation list that cannot be read refuses everybody.
/// - Sessions are never resumed, so every connection is judged in full.
/// - With an ``IdentityRule``, a connection ends within seconds if its holder is revoked or its authority is dropped.
/// - No byte reaches the handlers above before the other side has passed all checks. ``TLSEstablished`` comes first.
/// - A server computes its handshakes, reads its files and asks the DNS on threads of its own, never on an event loop.
/// - Writes reach the channel at once, except for less than one record. So the channel's writability stays true.
///
/// OpenSSL is set up only when the first server or client is made, so a process that speaks no TLS pays nothing for it.

/// The inbound user event that ends a handshake. It comes before the first byte.
public struct TLSEstablished: Sendable {
    /// The other side's certificate; nil unless it was verified.
    public let identity: TLSIdentity?
}

import COpenSSL
import NIOCore

/// One connection's state in OpenSSL. It does no I/O: OpenSSL reads straight from `incoming` and writes to `outgoing`.
///
/// `@unchecked Sendable`: a handshake hands it from the event loop to a worker and back, and only one of them uses it
/// at a time.
final class TLSSession: @unchecked Sendable {
    /// The most plain text that one record holds.
    static let recordBytes = 16 << 10
    /// The most bytes that encryption adds to a record.
    static let recordOverheadBytes = 96

    enum ReadOutcome {
        case open
        /// The other side has sent close_notify.
        case closed
        case failed(TLSError)
    }

    /// Records that were received and not yet read.
    @exclusivity(unchecked) var incoming = ByteBuffer()
    /// Records that are to be sent.
    @exclusivity(unchecked) var outgoing = ByteBuffer()
    /// OpenSSL holds the first part of a record.
    private(set) var isWithinRecord = false
    /// The other side's certificate, once it is verified.
    private(set) var identity: TLSIdentity?
    let offersHTTP2: Bool

    private let pointer: OpaquePointer
    private let context: TLSContext
    private var refusal: TLSError?

    init(_ context: TLSContext, offersHTTP2: Bool) throws(TLSError) {
        guard let pointer = SSL_new(context.pointer) else { throw .unusable("cannot set up TLS") }
        self.pointer = pointer
        self.context = context
        self.offersHTTP2 = offersHTTP2
        guard let method = Self.bufferMethod, let buffers = BIO_new(method) else {
            throw .unusable("cannot set up TLS")
        }
        BIO_set_data(buffers, Unmanaged.passUnretained(self).toOpaque())
        BIO_set_init(buffers, 1)
        SSL_set_bio(pointer, buffers, buffers)
        if context.rules.isServer {
            SSL_set_accept_state(pointer)
        } else {
            SSL_set_connect_state(pointer)
            if offersHTTP2 { SSL_set_alpn_protos(pointer, "\u{2}h2", 3) }
        }
    }

    deinit { SSL_free(pointer) }

    // MARK: The handshake

    /// Sets the name or address that the server's certificate must carry, unless its identity is checked.
    func expect(host: String) throws(TLSError) {
        guard context.identityRule == nil else { return }
        // The zone of an IPv6 address and the dot of an absolute name are not in certificates.
        var name = String(host.prefix { $0 != "%" })
        if name.hasSuffix(".") { name.removeLast() }
        if X509_VERIFY_PARAM_set1_ip_asc(SSL_get0_param(pointer), name) == 1 { return }
        SSL_set_hostflags(pointer, context.hostFlags)
        // An empty name would switch the check off, and a leading dot would widen it.
        guard !name.isEmpty, !name.hasPrefix("."), !name.utf8.contains(0), SSL_set1_host(pointer, name) == 1 else {
            throw .unusable("cannot verify \"\(host)\"")
        }
        var characters = Array(name.utf8CString)
        SSL_ctrl(pointer, SSL_CTRL_SET_TLSEXT_HOSTNAME, Int(TLSEXT_NAMETYPE_host_name), &characters)
    }

    /// Takes the handshake as far as `incoming` allows. Returns whether it is complete.
    func shakeHands() throws(TLSError) -> Bool {
        ERR_clear_error()
        let result = SSL_do_handshake(pointer)
        if result == 1 { return true }
        if SSL_get_error(pointer, result) == SSL_ERROR_WANT_READ { return false }
        let failure = TLSError.queued()
        throw refusal ?? failure
    }

    /// Called by OpenSSL during the handshake.
    func verifyPeer(_ store: OpaquePointer) -> Bool {
        do {
            identity = try context.verify(store)
            return true
        } catch {
            refusal = error
            return false
        }
    }

    // MARK: Records

    /// Appends the plain text of all whole records in `incoming`.
    func decrypt(into plain: inout ByteBuffer) -> ReadOutcome {
        // Other users of OpenSSL on this thread may have left errors, which would count as ours.
        if ERR_peek_error() != 0 { ERR_clear_error() }
        while incoming.readableBytes > 0 || SSL_pending(pointer) > 0 {
            var result: Int32 = 0
            plain.writeWithUnsafeMutableBytes(minimumWritableBytes: 1) { room in
                result = SSL_read(pointer, room.baseAddress, Int32(clamping: room.count))
                return max(0, Int(result))
            }
            isWithinRecord = result <= 0
            guard result <= 0 else { continue }
            switch SSL_get_error(pointer, result) {
            case SSL_ERROR_WANT_READ: return .open
            case SSL_ERROR_ZERO_RETURN: return .closed
            default: return .failed(.queued())
            }
        }
        return .open
    }

    /// Appends the records for `plain` to `outgoing`.
    func encrypt(_ plain: ByteBuffer) throws(TLSError) {
        var written = 0
        let result = plain.withUnsafeReadableBytes {
            $0.isEmpty ? 1 : SSL_write_ex(pointer, $0.baseAddress, $0.count, &written)
        }
        guard result == 1 else { throw .queued() }
    }

    /// Appends close_notify to `outgoing`.
    func notifyClose() {
        if SSL_shutdown(pointer) < 0 { ERR_clear_error() }
    }

    // MARK: OpenSSL's way to the buffers

    static func owner(of session: OpaquePointer?) -> TLSSession? {
        session.flatMap { owner(ofBuffers: SSL_get_rbio($0)) }
    }

    private static func owner(ofBuffers buffers: OpaquePointer?) -> TLSSession? {
        BIO_get_data(buffers).map { Unmanaged<TLSSession>.fromOpaque($0).takeUnretainedValue() }
    }

    /// `nonisolated(unsafe)`: it never changes once it is made.
    nonisolated(unsafe) private static let bufferMethod: OpaquePointer? = {
        guard let method = BIO_meth_new(BIO_get_new_index() | BIO_TYPE_SOURCE_SINK, "buffers") else { return nil }
        BIO_meth_set_read(method) { buffers, room, size in
            BIO_clear_flags(buffers, BIO_FLAGS_READ | BIO_FLAGS_SHOULD_RETRY)
            guard let session = TLSSession.owner(ofBuffers: buffers), let room, size > 0 else { return 0 }
            let count = session.incoming.readWithUnsafeReadableBytes { bytes in
                let count = min(bytes.count, Int(size))
                if let start = bytes.baseAddress {
                    UnsafeMutableRawPointer(room).copyMemory(from: start, byteCount: count)
                }
                return count
            }
            if count > 0 { return Int32(count) }
            BIO_set_flags(buffers, BIO_FLAGS_READ | BIO_FLAGS_SHOULD_RETRY)
            return -1
        }
        BIO_meth_set_write(method) { buffers, bytes, size in
            guard let session = TLSSession.owner(ofBuffers: buffers), size > 0 else { return 0 }
            session.outgoing.writeBytes(UnsafeRawBufferPointer(start: bytes, count: Int(size)))
            return size
        }
        BIO_meth_set_ctrl(method) { _, command, _, _ in command == BIO_CTRL_FLUSH ? 1 : 0 }
        return method
    }()
}

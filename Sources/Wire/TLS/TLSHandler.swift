import COpenSSL
import NIOCore

/// Passes a channel's bytes through an OpenSSL session that works on memory. Writes wait for the end of the handshake.
final class TLSHandler: ChannelDuplexHandler {
    typealias InboundIn = ByteBuffer
    typealias InboundOut = ByteBuffer
    typealias OutboundIn = ByteBuffer
    typealias OutboundOut = ByteBuffer

    private static let recordBytes = 16 << 10
    private let session: OpaquePointer
    private let onFailure: (TLSError) -> Void
    private var unsent = CircularBuffer<(bytes: ByteBuffer, promise: EventLoopPromise<Void>?)>()
    private var hasEnded = false

    init(owning session: OpaquePointer, onFailure: @escaping (TLSError) -> Void) {
        self.session = session
        self.onFailure = onFailure
        SSL_set_bio(session, BIO_new(BIO_s_mem()), BIO_new(BIO_s_mem()))
    }

    deinit { SSL_free(session) }

    func handlerAdded(context: ChannelHandlerContext) {
        if context.channel.isActive { decrypt(context) }
    }

    func handlerRemoved(context: ChannelHandlerContext) {
        hasEnded = true
        while let write = unsent.popFirst() { write.promise?.fail(ChannelError.ioOnClosedChannel) }
    }

    func channelActive(context: ChannelHandlerContext) {
        decrypt(context)
        context.fireChannelActive()
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        unwrapInboundIn(data).withUnsafeReadableBytes {
            _ = BIO_write(SSL_get_rbio(session), $0.baseAddress, Int32(clamping: $0.count))
        }
        decrypt(context)
    }

    func write(context: ChannelHandlerContext, data: NIOAny, promise: EventLoopPromise<Void>?) {
        guard !hasEnded else {
            promise?.fail(ChannelError.ioOnClosedChannel)
            return
        }
        unsent.append((unwrapOutboundIn(data), promise))
    }

    func flush(context: ChannelHandlerContext) {
        while !hasEnded, SSL_is_init_finished(session) == 1, let write = unsent.first {
            ERR_clear_error()
            var written = 0
            let result = write.bytes.withUnsafeReadableBytes {
                $0.isEmpty ? 1 : SSL_write_ex(session, $0.baseAddress, $0.count, &written)
            }
            guard result == 1 else {
                endUnlessWaiting(after: result, context)
                break
            }
            unsent.removeFirst()
            sendRecords(context, promise: write.promise)
        }
        sendRecords(context, promise: nil)
        context.flush()
    }

    /// Reading also drives the handshake.
    private func decrypt(_ context: ChannelHandlerContext) {
        while !hasEnded {
            ERR_clear_error()
            var plain = ByteBuffer()
            var result: Int32 = 0
            plain.writeWithUnsafeMutableBytes(minimumWritableBytes: Self.recordBytes) {
                result = SSL_read(session, $0.baseAddress, Int32(Self.recordBytes))
                return max(0, Int(result))
            }
            guard result > 0 else {
                endUnlessWaiting(after: result, context)
                break
            }
            context.fireChannelRead(wrapInboundOut(plain))
        }
        flush(context: context)
    }

    private func sendRecords(_ context: ChannelHandlerContext, promise: EventLoopPromise<Void>?) {
        let count = BIO_ctrl_pending(SSL_get_wbio(session))
        guard count > 0 || promise != nil else { return }
        var records = ByteBuffer()
        records.writeWithUnsafeMutableBytes(minimumWritableBytes: count) {
            max(0, Int(BIO_read(SSL_get_wbio(session), $0.baseAddress, Int32(clamping: count))))
        }
        context.write(wrapOutboundOut(records), promise: promise)
    }

    private func endUnlessWaiting(after result: Int32, _ context: ChannelHandlerContext) {
        let code = SSL_get_error(session, result)
        guard code != SSL_ERROR_WANT_READ else { return }
        hasEnded = true
        if code != SSL_ERROR_ZERO_RETURN {
            let verdict = SSL_get_verify_result(session)
            let error =
                verdict == X509_V_OK || SSL_get_verify_mode(session) == SSL_VERIFY_NONE
                ? TLSError("TLS failed")
                : TLSError("the server's certificate is not trusted", reason: X509_verify_cert_error_string(verdict))
            // The alert tells the other side why.
            flush(context: context)
            onFailure(error)
            context.fireErrorCaught(error)
        }
        context.close(promise: nil)
    }
}

import CNghttp2

/// The fields that nearly every answer has, prepared once and not copied by nghttp2.
final class ConstantHeaders {
    let responseHead = HeaderList(
        [(":status", "200"), ("content-type", "application/grpc")], outlivesSession: true)
    let gzipResponseHead = HeaderList(
        [(":status", "200"), ("content-type", "application/grpc"), ("grpc-encoding", "gzip")], outlivesSession: true)
    let okTrailers = HeaderList([("grpc-status", "0")], outlivesSession: true)
}

/// Header fields in nghttp2's form, with the memory they point to.
final class HeaderList {
    let fields: UnsafeMutablePointer<nghttp2_nv>
    let count: Int
    private let text: UnsafeMutablePointer<UInt8>

    /// A list that outlives the session is not copied by nghttp2.
    init(_ headers: [(String, [UInt8])], outlivesSession: Bool = false) {
        count = headers.count
        fields = .allocate(capacity: count)
        text = .allocate(capacity: max(1, headers.reduce(0) { $0 + $1.0.utf8.count + $1.1.count }))
        let flags =
            outlivesSession
            ? NGHTTP2_NV_FLAG_NO_COPY_NAME.rawValue | NGHTTP2_NV_FLAG_NO_COPY_VALUE.rawValue : 0
        var next = text
        for (index, header) in headers.enumerated() {
            let name = next
            for byte in header.0.utf8 {
                next.initialize(to: byte)
                next += 1
            }
            let value = next
            for byte in header.1 {
                next.initialize(to: byte)
                next += 1
            }
            (fields + index).initialize(
                to: nghttp2_nv(
                    name: name, value: value, namelen: header.0.utf8.count, valuelen: header.1.count,
                    flags: UInt8(flags)))
        }
    }

    convenience init(_ headers: [(String, String)], outlivesSession: Bool) {
        self.init(headers.map { ($0.0, Array($0.1.utf8)) }, outlivesSession: outlivesSession)
    }

    deinit {
        fields.deallocate()
        text.deallocate()
    }
}

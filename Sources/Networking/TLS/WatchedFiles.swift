import Glibc
import NIOCore

/// Files that are read together, and what they held last time.
///
/// Contents are compared, not times: a file can be written twice within one tick of the file system's clock.
struct WatchedFiles {
    typealias Contents = Result<[[UInt8]], TLSError>

    private let files: [(path: String, subject: String)]
    /// Buffers are compared by `memcmp`, and arrays in a `Result` byte by byte.
    private var last: Result<[ByteBuffer], TLSError>?
    /// A pipe, such as a shell's `<(…)`, can be read only once.
    private var hasPipe = false

    private static let maxBytes = 64 << 20

    /// - Parameter files: each with what it holds, for errors.
    init(_ files: [(path: String, subject: String)]) { self.files = files }

    /// Returns the files' contents, or nil if they are as they were at the last call.
    mutating func readIfChanged() -> Contents? {
        guard !files.isEmpty, !hasPipe else { return nil }
        let now = Contents { () throws(TLSError) in
            var contents: [[UInt8]] = []
            for file in files { contents.append(try read(file.path, subject: file.subject)) }
            return contents
        }
        let buffers = now.map { $0.map { ByteBuffer(bytes: $0) } }
        guard buffers != last else { return nil }
        last = buffers
        return now
    }

    private mutating func read(_ path: String, subject: String) throws(TLSError) -> [UInt8] {
        func failure(_ number: Int32) -> TLSError {
            TLSError(.unusableSettings, "cannot read the \(subject) in \(path): \(String(cString: strerror(number)))")
        }
        // Only the first read may wait for a pipe's writer.
        let descriptor = open(path, O_RDONLY | O_CLOEXEC | (last == nil ? 0 : O_NONBLOCK))
        guard descriptor >= 0 else { throw failure(errno) }
        defer { close(descriptor) }
        var status = stat()
        if last == nil, fstat(descriptor, &status) == 0, status.st_mode & S_IFMT != S_IFREG { hasPipe = true }
        var bytes: [UInt8] = []
        var chunk = [UInt8](repeating: 0, count: 4 << 10)
        while bytes.count <= Self.maxBytes {
            let count = Glibc.read(descriptor, &chunk, chunk.count)
            if count == 0 { return bytes }
            if count > 0 { bytes += chunk[..<count] } else if errno != EINTR { throw failure(errno) }
        }
        throw failure(EFBIG)
    }
}

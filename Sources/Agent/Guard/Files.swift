import AtomicFiles
import Glibc

/// An open file descriptor that is closed with its owner.
struct Descriptor: ~Copyable, Sendable {
    let number: CInt

    /// Owns `number`, the answer of a system call; throws its error if it is negative.
    init(_ number: CInt, cannot action: String, _ subject: String) throws(GuardError) {
        guard number >= 0 else { throw GuardError(cannot: action, subject) }
        self.number = number
    }

    deinit { close(number) }
}

/// Reads a small file; nil if it does not exist.
func readFile(_ path: String, limitBytes: Int = 8 << 20) throws(GuardError) -> [UInt8]? {
    let number = open(path, O_RDONLY | O_CLOEXEC)
    if number < 0 && (errno == ENOENT || errno == ENOTDIR) { return nil }
    let file = try Descriptor(number, cannot: "open", path)
    var bytes: [UInt8] = []
    var chunk = [UInt8](repeating: 0, count: 4096)
    while true {
        let count = read(file.number, &chunk, chunk.count)
        if count == 0 { return bytes }
        if count < 0 {
            if errno == EINTR { continue }
            throw GuardError(cannot: "read", path)
        }
        bytes += chunk[..<count]
        guard bytes.count <= limitBytes else {
            throw GuardError("\(path) is larger than \(limitBytes) bytes and no file of a run")
        }
    }
}

/// Replaces a file in one step. The draft's name has the pid, because gulpd and the guard write some of the same files.
/// - Parameter durable: whether the file must survive a power failure.
func replaceFile(_ path: String, _ bytes: [UInt8], durable: Bool = false) throws(GuardError) {
    do { try AtomicFile.replace(path, with: bytes, isDurable: durable, draftSuffix: ".new.\(getpid())") } catch {
        throw GuardError(error.description)
    }
}

/// Makes the name of a file durable.
func syncFolder(of path: String) throws(GuardError) {
    do { try AtomicFile.syncFolder(of: path) } catch { throw GuardError(error.description) }
}

/// Whether the path exists.
func fileExists(_ path: String) -> Bool {
    access(path, F_OK) == 0
}

/// The names in a directory, without `.` and `..`, in no order.
func names(in directory: String) throws(GuardError) -> [String] {
    guard let stream = opendir(directory) else { throw GuardError(cannot: "list", directory) }
    defer { closedir(stream) }
    var found: [String] = []
    while let entry = readdir(stream) {
        let name = withUnsafePointer(to: &entry.pointee.d_name) {
            $0.withMemoryRebound(to: CChar.self, capacity: MemoryLayout.size(ofValue: entry.pointee.d_name)) {
                String(cString: $0)
            }
        }
        if name != "." && name != ".." { found.append(name) }
    }
    return found
}

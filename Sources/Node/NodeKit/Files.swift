import AtomicFiles
import Foundation
import Glibc

package func makeDirectory(_ path: String, mode: mode_t) throws(AgentError) {
    if mkdir(path, mode) == 0 {
        // The umask may have removed bits from the mode.
        chmod(path, mode)
    } else if errno != EEXIST {
        throw AgentError(cannot: "make", path)
    }
}

/// Reads a file; nil if it does not exist.
package func readSmallFile(_ path: String, limitBytes: Int = 8 << 20) throws(AgentError) -> [UInt8]? {
    let file = open(path, O_RDONLY | O_CLOEXEC)
    guard file >= 0 else {
        if errno == ENOENT || errno == ENOTDIR { return nil }
        throw AgentError(cannot: "open", path)
    }
    defer { close(file) }
    guard let bytes = readAll(file, limitBytes: limitBytes) else { throw AgentError(cannot: "read", path) }
    return bytes
}

/// At most `limitBytes` of an open file; nil if it cannot be read.
package func readAll(_ file: CInt, limitBytes: Int) -> [UInt8]? {
    var bytes: [UInt8] = []
    var chunk = [UInt8](repeating: 0, count: 16 << 10)
    while bytes.count < limitBytes {
        let count = read(file, &chunk, min(chunk.count, limitBytes - bytes.count))
        if count == 0 { break }
        if count < 0 {
            if errno == EINTR { continue }
            return nil
        }
        bytes += chunk[..<count]
    }
    return bytes
}

/// Makes `bytes` the content of a file, in one step.
///
/// - Parameter isDurable: whether the file and its name must survive a power failure.
package func replaceFile(_ path: String, _ bytes: [UInt8], mode: mode_t = 0o600, isDurable: Bool = false)
    throws(AgentError)
{
    do { try AtomicFile.replace(path, with: bytes, mode: mode, isDurable: isDurable) } catch {
        throw AgentError(error.description)
    }
}

/// Makes a file's content, or the names in a directory, durable.
package func syncFile(_ path: String) throws(AgentError) {
    do { try AtomicFile.sync(path) } catch { throw AgentError(error.description) }
}

/// Returns the disk use of the files below a directory. It follows no links and skips unreadable files.
package func diskUse(of path: String) -> Int64 {
    var bytes: Int64 = 0
    var folders = [path]
    while let folder = folders.popLast() {
        guard let stream = opendir(folder) else { continue }
        defer { closedir(stream) }
        while let entry = readdir(stream) {
            let name = withUnsafeBytes(of: &entry.pointee.d_name) { raw in
                // Keep the name as bytes, because it need not be UTF-8.
                Array(raw.prefix { $0 != 0 })
            }
            if name == Array(".".utf8) || name == Array("..".utf8) { continue }
            var status = stat()
            let found = (name + [0]).withUnsafeBytes { raw -> CInt in
                guard let first = raw.bindMemory(to: CChar.self).baseAddress else { return -1 }
                return fstatat(dirfd(stream), first, &status, AT_SYMLINK_NOFOLLOW)
            }
            guard found == 0 else { continue }
            bytes += Int64(status.st_blocks) * 512
            if status.st_mode & S_IFMT == S_IFDIR, let text = String(validating: name, as: UTF8.self) {
                folders.append("\(folder)/\(text)")
            }
        }
    }
    return bytes
}

import AtomicFiles
import ComponentFiles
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

/// Deletes a file or a directory with its content, if it exists. `FileManager` would fail on long paths, and follow links.
package func removeIfPresent(_ path: String) throws { try ComponentFile.remove(path) }

import Dispatch
import EtcdClient
import Glibc
import LaunchModel
import NodeKit

extension SecretReference {
    /// The kernel refuses a variable of twice this size.
    private static let mostBytes = 64 << 10

    /// Reads the value, with the agent's own rights. No error quotes it.
    func read(_ client: EtcdClient) async throws -> String {
        let bytes = source == .key ? try await readKey(client) : try await DispatchQueue.global().result(of: readFile)
        guard bytes.count <= Self.mostBytes else { throw complaint("has more than 64 KiB; shorten it") }
        guard !bytes.contains(0), var text = String(validating: bytes, as: UTF8.self) else {
            throw complaint("is not UTF-8 text without NUL; encode it, for example by base64")
        }
        // Editors and `echo` add a line end that is no part of a password.
        if text.last == "\n" || text.last == "\r\n" { text.removeLast() }
        return text
    }

    private func readKey(_ client: EtcdClient) async throws -> [UInt8] {
        let value: [UInt8]?
        do { value = try await client.get(.key(location)).first?.value } catch {
            throw complaint("cannot be read from the store: \(error)")
        }
        guard let value else { throw complaint("is not in the store; write it with \"gulpctl put \(location)\"") }
        return value
    }

    private func readFile() throws -> [UInt8] {
        let file = open(location, O_RDONLY | O_CLOEXEC | O_NONBLOCK | O_NOCTTY)
        guard file >= 0 else {
            let cause = String(cString: strerror(errno))
            throw complaint("cannot be opened: \(cause); put it on this node, readable by gulpd's user")
        }
        defer { close(file) }
        var status = stat()
        guard fstat(file, &status) == 0, status.st_mode & S_IFMT == S_IFREG,
            let bytes = readAll(file, limitBytes: Self.mostBytes + 1)
        else { throw complaint("is not a regular file that can be read; name one") }
        return bytes
    }

    private func complaint(_ text: String) -> AgentError {
        AgentError("secret \(variable): the \(source.rawValue) \(location) \(text)")
    }
}

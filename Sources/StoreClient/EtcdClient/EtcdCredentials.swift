import Glibc

/// A user of the store and its password. Printing or dumping the value shows only the user.
public struct EtcdCredentials: Sendable, Hashable, CustomStringConvertible, CustomReflectable {
    private enum Source: Hashable {
        case text(String)
        case file(String)
    }

    private static let longestFileBytes = 4_096

    public let user: String
    private let source: Source

    public init(user: String, password: String) {
        self.user = user
        source = .text(password)
    }

    /// The password is the file's first line. Each login reads the file, so the password can change while the client runs.
    public init(user: String, passwordFile: String) {
        self.user = user
        source = .file(passwordFile)
    }

    public var description: String { user }
    public var customMirror: Mirror { Mirror(self, children: ["user": user]) }

    package func password() throws(EtcdError) -> String {
        switch source {
        case .text(let password): password
        case .file(let path): try Self.firstLine(of: path)
        }
    }

    package static func firstLine(of path: String) throws(EtcdError) -> String {
        func failure(_ reason: String) -> EtcdError {
            EtcdError(local: .invalidArgument, "cannot read the password in \(path): \(reason)")
        }
        guard let file = fopen(path, "re") else { throw failure(String(cString: strerror(errno))) }
        defer { fclose(file) }
        var bytes = [UInt8](repeating: 0, count: longestFileBytes)
        let count = fread(&bytes, 1, longestFileBytes, file)
        guard ferror(file) == 0 else { throw failure(String(cString: strerror(errno))) }
        var line = bytes[..<count].prefix { $0 != UInt8(ascii: "\n") }
        guard line.count < longestFileBytes else { throw failure("its first line is too long") }
        if line.last == UInt8(ascii: "\r") { line.removeLast() }
        guard let password = String(validating: line, as: UTF8.self) else { throw failure("it is not UTF-8") }
        return password
    }
}

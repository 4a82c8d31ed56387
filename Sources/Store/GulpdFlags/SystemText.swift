import Foundation

/// Arguments, variables and paths as the system has them: bytes, of which nobody promises that they are UTF-8.
///
/// A `String` can hold only Unicode, and a path that was repaired names another file. Bytes that are not UTF-8 are
/// therefore stored in a text as characters of the last private plane (byte 0xE9 as U+10FEE9), and `bytes(of:)` gives
/// them back. A text that has such characters of its own keeps them in the same way.
public enum SystemText {
    private static let plane: UInt32 = 0x10fe00

    /// Returns the text that stands for these bytes. Different bytes always give different texts.
    public static func text(of bytes: some Sequence<UInt8>) -> String {
        let bytes = Array(bytes)
        if let text = String(validating: bytes, as: UTF8.self), isUnicode(text) { return text }
        var scalars = String.UnicodeScalarView()
        func keep(_ bytes: some Sequence<UInt8>) {
            for byte in bytes { Unicode.Scalar(plane + UInt32(byte)).map { scalars.append($0) } }
        }
        var rest = bytes[...]
        while !rest.isEmpty {
            var parser = Unicode.UTF8.ForwardParser()
            var input = rest.makeIterator()
            if case .valid(let encoded) = parser.parseScalar(from: &input) {
                let scalar = UTF8.decode(encoded)
                if isHeld(scalar) { keep(encoded) } else { scalars.append(scalar) }
                rest = rest.dropFirst(encoded.count)
            } else {
                keep(rest.prefix(1))
                rest = rest.dropFirst()
            }
        }
        return String(scalars)
    }

    /// The bytes that a text stands for.
    public static func bytes(of text: String) -> [UInt8] {
        if isUnicode(text) { return Array(text.utf8) }
        return text.unicodeScalars.flatMap { scalar in
            isHeld(scalar) ? [UInt8(truncatingIfNeeded: scalar.value)] : Array(String(scalar).utf8)
        }
    }

    /// Whether the bytes of a text are valid UTF-8, so that it can be used as an ordinary string.
    public static func isUnicode(_ text: String) -> Bool { !text.unicodeScalars.contains(where: isHeld) }

    private static func isHeld(_ scalar: Unicode.Scalar) -> Bool { scalar.value & 0x1fff00 == plane }

    /// Calls a function of the system with a path.
    public static func withPath<Result>(_ path: String, _ body: (UnsafePointer<CChar>) throws -> Result) rethrows
        -> Result
    {
        // An array is handed to a C function as a pointer to its first element, and this one is never empty.
        try body(bytes(of: path).map(CChar.init(bitPattern:)) + [0])
    }

    /// The directory in which paths begin that do not begin with a slash; nil if it is gone.
    public static var currentDirectory: String? {
        getcwd(nil, 0).map { path in
            defer { free(path) }
            return text(ofCString: path)
        }
    }

    /// The process's arguments without its name.
    public static var arguments: [String] {
        (1..<max(1, Int(CommandLine.argc))).compactMap { index in
            CommandLine.unsafeArgv[index].map { text(ofCString: $0) }
        }
    }

    /// The process's variables.
    public static var environment: [String: String] {
        var environment = ProcessInfo.processInfo.environment
        for name in environment.keys {
            if let value = getenv(name) { environment[name] = text(ofCString: value) }
        }
        return environment
    }

    private static func text(ofCString string: UnsafePointer<CChar>) -> String {
        text(of: UnsafeRawBufferPointer(start: string, count: strlen(string)))
    }
}

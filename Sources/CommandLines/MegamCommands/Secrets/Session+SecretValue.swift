import AssemblySources
import Foundation
import TextParsing

extension Session {
    /// Reads a secret from a file, or else from a hidden prompt or all of standard input.
    func secretValue(prompt: String, file: String?) throws -> String {
        let isTyped = file == nil && isatty(STDIN_FILENO) == 1
        return try isTyped ? typedValue(prompt: prompt) : Self.value(in: file ?? "-")
    }

    private func typedValue(prompt: String) throws -> String {
        let value = try secret(prompt: prompt)
        // The rest of a pasted key would reach the shell, and the secret would be only its first line.
        var input = pollfd(fd: STDIN_FILENO, events: Int16(POLLIN), revents: 0)
        guard poll(&input, 1, 100) <= 0 || input.revents & Int16(POLLHUP) != 0 else {
            tcflush(STDIN_FILENO, TCIFLUSH)
            throw CommandFailure(.usage, "the prompt takes one line; give a value of several lines by --file")
        }
        return value
    }

    /// Keeps UTF-8 as it is, apart from a byte order mark, and converts the UTF-16 that PowerShell writes.
    private static func value(in path: String) throws -> String {
        let bytes = try SourceFile.contents(of: path)
        let unmarked = bytes.dropFirst(bytes.starts(with: [0xef, 0xbb, 0xbf]) ? 3 : 0)
        if !bytes.contains(0), let text = String(validating: unmarked, as: UTF8.self) { return text }
        // Without its mark, binary data could pass for UTF-16. The decoder's errors quote bytes of the secret.
        guard bytes.starts(with: [0xff, 0xfe]) || bytes.starts(with: [0xfe, 0xff]),
            let text = try? TextFile.decode(bytes)
        else {
            throw CommandFailure(
                .usage, "\(Words.file(path)) is not UTF-8 text; save it as UTF-8, or encode binary data by base64")
        }
        return text
    }
}

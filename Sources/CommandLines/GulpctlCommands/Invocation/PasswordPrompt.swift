import Glibc

/// Asks a person for passwords. Prompts go to standard error or to the terminal, so that they stay out of pipes.
enum PasswordPrompt {
    /// Asks for the password of `--user` on the terminal, because standard input may carry a value or a transaction.
    /// Without a terminal it reads a line of standard input.
    static func login(_ prompt: String, _ console: any Console) -> String {
        let terminal = open("/dev/tty", O_RDWR | O_CLOEXEC | O_NOCTTY)
        guard terminal >= 0 else { return ask(prompt, console) }
        close(terminal)
        return getpass(prompt).map { String(cString: $0) } ?? ""
    }

    /// Reads a new password from standard input: twice and not empty, or as one word without a question.
    static func new(for user: String, isInteractive: Bool, _ console: any Console) throws(CommandFailure) -> String {
        guard isInteractive else {
            return readLine().split(whereSeparator: \.isWhitespace).first.map(String.init) ?? ""
        }
        let password = ask("Password of \(user): ", console)
        guard !password.isEmpty else { throw CommandFailure("empty password", .badArguments) }
        guard ask("Type password of \(user) again for confirmation: ", console) == password else {
            throw CommandFailure("given passwords are different", .badArguments)
        }
        return password
    }

    private static func ask(_ prompt: String, _ console: any Console) -> String {
        // getpass switches the terminal's echo off while it reads.
        if isatty(STDIN_FILENO) == 1 { return getpass(prompt).map { String(cString: $0) } ?? "" }
        console.writeError(prompt)
        defer { console.writeError("\n") }
        return readLine()
    }

    /// Reads byte by byte, so that the rest of standard input stays for the command.
    private static func readLine() -> String {
        var line: [UInt8] = []
        var byte: UInt8 = 0
        while true {
            let count = read(STDIN_FILENO, &byte, 1)
            if count < 0, errno == EINTR { continue }
            guard count == 1, byte != UInt8(ascii: "\n") else { break }
            line.append(byte)
        }
        if line.last == UInt8(ascii: "\r") { line.removeLast() }
        return String(decoding: line, as: UTF8.self)
    }
}

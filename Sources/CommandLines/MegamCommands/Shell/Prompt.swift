import Foundation

extension Console {
    /// Reads a line of standard input. On a terminal it prompts, and does not show a secret.
    func ask(_ prompt: String, isSecret: Bool) throws -> String {
        let isAsking = isatty(STDIN_FILENO) == 1
        var interruption: sig_t?
        if isAsking, isSecret {
            // Ctrl-C must not leave the terminal without echo.
            interruption = signal(SIGINT) { _ in
                setEcho(true)
                _exit(130)
            }
            setEcho(false)
        }
        if isAsking { writeError("\(prompt): ") }
        let line = readLine()
        if isAsking, isSecret {
            setEcho(true)
            signal(SIGINT, interruption)
            writeError("\n")
        }
        guard let line, !line.isEmpty else {
            throw CommandFailure(
                .usage, "no \(prompt.lowercased()) was given; type it, or send it as a line of standard input")
        }
        return line
    }

    /// Names what will be lost, and throws unless the person types `yes` or has given `--yes`.
    func confirm(_ consequences: [String], isGiven: Bool) throws {
        if isGiven { return }
        for line in consequences { writeError(printable(line) + "\n") }
        guard (try? ask("Type yes to go on", isSecret: false)) == "yes" else {
            throw CommandFailure(.failed, "nothing was changed; type yes, or give --yes")
        }
    }
}

private func setEcho(_ isOn: Bool) {
    var settings = termios()
    guard tcgetattr(STDIN_FILENO, &settings) == 0 else { return }
    settings.c_lflag = isOn ? settings.c_lflag | tcflag_t(ECHO) : settings.c_lflag & ~tcflag_t(ECHO)
    tcsetattr(STDIN_FILENO, TCSANOW, &settings)
}

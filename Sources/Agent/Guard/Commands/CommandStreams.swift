import CGuard
import Glibc

/// The guard's ends of a command's three streams: pipes, or one terminal. None blocks, and a closed one is -1.
struct CommandStreams {
    private(set) var input: CInt = -1
    /// Standard output and standard error. A terminal has only the first.
    private(set) var outputs: [CInt] = [-1, -1]
    /// The child's three ends, until the fork.
    private(set) var childEnds: [CInt] = []
    let isTerminal: Bool

    /// - Parameter isRaw: the child passes all bytes on to another terminal, which echoes and makes the signals.
    init(terminal size: [UInt8]?, isRaw: Bool) throws(GuardError) {
        isTerminal = size != nil
        var ends: [CInt] = [-1, -1]
        if let size {
            guard cguard_terminal(&ends) == 0 else { throw GuardError(cannot: "open", "a terminal") }
            input = ends[0]
            outputs[0] = fcntl(input, F_DUPFD_CLOEXEC, 0)
            childEnds = [ends[1], ends[1], ends[1]]
            var modes = termios()
            tcgetattr(ends[1], &modes)
            if isRaw { cfmakeraw(&modes) }
            modes.c_iflag |= tcflag_t(IUTF8)
            tcsetattr(ends[1], TCSANOW, &modes)
            resize(size)
            return
        }
        for index in 0..<3 {
            guard cguard_pipe(&ends) == 0 else { throw GuardError(cannot: "create", "a pipe") }
            if index == 0 {
                _ = fcntl(ends[0], F_SETFL, 0)
                _ = fcntl(ends[1], F_SETFL, O_NONBLOCK)
                input = ends[1]
            } else {
                outputs[index - 1] = ends[0]
            }
            childEnds.append(ends[index == 0 ? 0 : 1])
        }
    }

    func resize(_ bytes: [UInt8]) {
        guard isTerminal, bytes.count == 4 else { return }
        var size = winsize()
        size.ws_row = UInt16(bytes[0]) << 8 | UInt16(bytes[1])
        size.ws_col = UInt16(bytes[2]) << 8 | UInt16(bytes[3])
        _ = ioctl(input, UInt(TIOCSWINSZ), &size)
    }

    /// Returns the bytes that wait, if any.
    mutating func read(_ index: Int) -> CommandFrame? {
        guard outputs[index] >= 0 else { return nil }
        var chunk = [UInt8](repeating: 0, count: 64 << 10)
        let count = Glibc.read(outputs[index], &chunk, chunk.count)
        if count > 0 { return CommandFrame(index == 0 ? .stdout : .stderr, Array(chunk[..<count])) }
        if count == 0 || errno != EAGAIN { Self.close(&outputs[index]) }
        return nil
    }

    mutating func closeChildEnds() { for end in Set(exchange(&childEnds, with: [])) { Glibc.close(end) } }

    mutating func closeInput() { Self.close(&input) }

    mutating func closeAll() {
        closeInput()
        for index in outputs.indices { Self.close(&outputs[index]) }
    }

    private static func close(_ descriptor: inout CInt) {
        if descriptor >= 0 { Glibc.close(descriptor) }
        descriptor = -1
    }
}

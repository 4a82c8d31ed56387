import AgentClient
import Foundation
import Synchronization

/// Passes this process's standard input, its terminal's size and Ctrl-C on to a command.
final class Keyboard: Sendable {
    private let hasTerminal: Bool
    private let readsInput: Bool
    private let console: any Console
    /// The terminal's modes from before the raw mode.
    private let savedModes = Mutex<termios?>(nil)
    private let isOver = Atomic(false)

    /// The size of this process's terminal, or the classic one.
    static var size: Terminal {
        for descriptor in [STDIN_FILENO, STDOUT_FILENO] {
            var size = winsize()
            guard ioctl(descriptor, UInt(TIOCGWINSZ), &size) == 0, size.ws_row > 0, size.ws_col > 0 else { continue }
            return Terminal(rows: size.ws_row, columns: size.ws_col)
        }
        return Terminal(rows: 24, columns: 80)
    }

    init(hasTerminal: Bool, readsInput: Bool, _ console: any Console) {
        self.hasTerminal = hasTerminal
        self.readsInput = readsInput
        self.console = console
    }

    /// Starts to pass on. It goes on until the process ends, because a read of standard input cannot be cancelled.
    func connect(to id: String, by send: @escaping CommandAccess.SendInput) {
        let signals = Self.catchSignals()
        var modes = termios()
        if hasTerminal, tcgetattr(STDIN_FILENO, &modes) == 0 {
            savedModes.withLock { $0 = modes }
            cfmakeraw(&modes)
            tcsetattr(STDIN_FILENO, TCSADRAIN, &modes)
        }
        Task { await pass(signals, id, send) }
        if readsInput { Task { await passInput(id, send) } }
    }

    /// Gives the terminal its modes back.
    func restore() {
        isOver.store(true, ordering: .relaxed)
        savedModes.withLock { if var modes = $0.take() { tcsetattr(STDIN_FILENO, TCSADRAIN, &modes) } }
    }

    /// Returns when the handlers are installed, so that no signal after the command's first output ends megam instead.
    private static func catchSignals() -> AsyncStream<Int32> {
        let (signals, continuation) = AsyncStream.makeStream(of: Int32.self)
        let installed = DispatchSemaphore(value: 0)
        let sources = [SIGINT, SIGTERM, SIGHUP, SIGWINCH].map { number in
            let source = DispatchSource.makeSignalSource(signal: number, queue: .global())
            source.setEventHandler { continuation.yield(number) }
            source.setRegistrationHandler { installed.signal() }
            source.resume()
            installed.wait()
            return source
        }
        // The closure keeps the sources alive. It only cancels them, which Dispatch allows from any thread.
        nonisolated(unsafe) let kept = sources
        continuation.onTermination = { _ in for source in kept { source.cancel() } }
        return signals
    }

    private func pass(_ signals: AsyncStream<Int32>, _ id: String, _ send: @escaping CommandAccess.SendInput) async {
        var lastInterrupt: ContinuousClock.Instant?
        var lastSend: Task<Void, Never>?
        for await number in signals {
            var input = CommandInput(id: id)
            if number == SIGWINCH {
                input.terminal = Self.size
            } else if number == SIGINT, lastInterrupt.map({ $0 + .seconds(2) < .now }) ?? true {
                lastInterrupt = .now
                input.interrupt = true
            } else {
                leave(with: 128 + number)
            }
            // The calls keep their order, and one that hangs does not hold up the next signal.
            lastSend = Task { [lastSend, input] in
                await lastSend?.value
                _ = try? await send(input)
            }
        }
    }

    private func passInput(_ id: String, _ send: CommandAccess.SendInput) async {
        for sequence in 1... {
            var input = CommandInput(id: id)
            input.sequence = sequence
            input.data = await withCheckedContinuation { continuation in
                DispatchQueue.global().async { continuation.resume(returning: Self.read()) }
            }
            if input.data == nil { input.end = true }
            do { while try await !send(input) {} } catch {
                if error.isNotFound { return }
                // The command's end closes the connection, and its stream then has the better explanation.
                try? await Task.sleep(for: .seconds(2))
                guard !isOver.load(ordering: .relaxed) else { return }
                let failure = CommandFailure(known: error) ?? CommandFailure(.failed, "\(error)")
                restore()
                console.complain("the command is ended, because its input cannot be sent: \(failure.text)")
                leave(with: failure.status.rawValue)
            }
            if input.data == nil { return }
        }
    }

    /// Waits for input, and returns all that is there; nil at its end.
    private static func read() -> Data? {
        var bytes = [UInt8](repeating: 0, count: 64 << 10)
        var data = Data()
        var waiting = pollfd(fd: STDIN_FILENO, events: Int16(POLLIN), revents: 0)
        while data.count + bytes.count <= CommandInput.mostDataBytes {
            guard poll(&waiting, 1, data.isEmpty ? -1 : 0) > 0 else { if data.isEmpty { continue } else { break } }
            let count = Glibc.read(STDIN_FILENO, &bytes, bytes.count)
            if count < 0, errno == EINTR || errno == EAGAIN { continue }
            guard count > 0 else { break }
            data.append(contentsOf: bytes[..<count])
            // A terminal reports Ctrl-D only once, so a further read here could swallow it.
            if isatty(STDIN_FILENO) == 1 { break }
        }
        return data.isEmpty ? nil : data
    }

    /// The connection closes with the process, which ends the command.
    private func leave(with code: Int32) -> Never {
        restore()
        _exit(code)
    }
}

import Foundation

/// A signal's handler cannot capture a value. The text is never freed, because the handler may run at any time.
///
/// Writing it is safe: megam has one note at a time, and sets the text before it installs the only reader, the handler.
nonisolated(unsafe) private var textAtInterrupt: UnsafeMutablePointer<CChar>?

/// Makes Ctrl-C write a text to standard error before it ends megam.
struct InterruptNote {
    private let formerHandler: sig_t?

    init(_ text: String) {
        textAtInterrupt = strdup(text)
        formerHandler = signal(SIGINT) { _ in
            if let note = textAtInterrupt { _ = write(STDERR_FILENO, note, strlen(note)) }
            _exit(130)
        }
    }

    func withdraw() { signal(SIGINT, formerHandler) }
}

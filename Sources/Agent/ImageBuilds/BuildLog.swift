import LaunchModel
import LocalNode
import Synchronization

/// The end of a build's output, in numbered lines.
final class BuildLog: Sendable {
    /// The most lines that an answer has for a caller that follows the log.
    static let mostLines = 1_000
    private static let mostBytes = 128 << 10
    /// A deployment asks for all lines that it lacks, and stores about this much.
    private static let keptLines = 16_000
    private static let keptBytes = 1 << 20
    private static let linesOfFailure = 40
    private static let mostLineBytes = 400
    private static let mostSteps = 1_000

    private struct State {
        var lines: ArraySlice<String> = []
        var bytes = 0
        var dropped = 0
        var unfinished: [UInt8] = []
        var steps: Set<String> = []
        var warning: String?
    }

    let attempt = String(UInt64.random(in: 0 ... .max), radix: 16)
    /// Is signalled after each addition.
    let changes = StateChanges()
    private let state = Mutex(State())

    /// The last lines, including an unfinished one.
    var lines: [String] {
        state.withLock { state in
            let unfinished = state.unfinished.isEmpty ? [] : [String(decoding: state.unfinished, as: UTF8.self)]
            return Array(state.lines.suffix(Self.linesOfFailure)) + unfinished
        }
    }

    /// The number of whole lines so far.
    var count: Int { state.withLock { $0.dropped + $0.lines.count } }

    /// The end of the log, for a caller that does not say which lines it has.
    var output: BuildOrder.Output {
        state.withLock { state in
            var lines = state.lines.suffix(Self.mostLines)
            var bytes = lines.reduce(0) { $0 + $1.utf8.count }
            while bytes > Self.mostBytes, let first = lines.popFirst() { bytes -= first.utf8.count }
            let offset = state.dropped + state.lines.count - lines.count
            return BuildOrder.Output(attempt: attempt, offset: offset, lines: Array(lines))
        }
    }

    /// Returns the lines from a number on, as far as they are kept.
    func output(fromLine first: Int) -> BuildOrder.Output {
        state.withLock { state in
            let skipped = min(max(first, state.dropped) - state.dropped, state.lines.count)
            let lines = Array(state.lines.dropFirst(skipped))
            return BuildOrder.Output(attempt: attempt, offset: state.dropped + skipped, lines: lines)
        }
    }

    /// The beginnings of the ids of the images that the build's steps have made, or found in the engine's cache.
    var steps: Set<String> { state.withLock { $0.steps } }

    /// The reason why BuildKit is not available; nil if there is none.
    var warning: String? { state.withLock { $0.warning } }

    func warn(_ reason: String) {
        state.withLock { $0.warning = String(reason.prefix(600)) }
        add("\nthe node's engine builds, because BuildKit is not available\n")
    }

    func add(_ text: String) { add(bytes: text.utf8) }

    func add(bytes: some Sequence<UInt8>) {
        state.withLock { state in
            for byte in bytes {
                if byte != 0x0a, byte != 0x0d {
                    // By this sign, the caller's filter knows that a secret may have been cut.
                    if state.unfinished.count == Self.mostLineBytes { state.unfinished += "…".utf8 }
                    if state.unfinished.count < Self.mostLineBytes { state.unfinished.append(byte) }
                } else if !state.unfinished.isEmpty {
                    Self.finishLine(&state)
                }
            }
        }
        changes.signal()
    }

    private static func finishLine(_ state: inout State) {
        let line = String(decoding: state.unfinished, as: UTF8.self)
        state.unfinished = []
        state.lines.append(line)
        state.bytes += line.utf8.count
        while state.lines.count > keptLines || state.bytes > keptBytes {
            state.bytes -= state.lines.removeFirst().utf8.count
            state.dropped += 1
        }
        // podman ends a step with "--> ID", and Docker with " ---> ID". A step's last output may come before the arrow.
        let words = line.split(separator: " ").suffix(2)
        if words.first?.hasSuffix("-->") == true, let id = words.last, id.utf8.count >= 11,
            id.utf8.allSatisfy(BundleStore.isDigit), state.steps.count < mostSteps
        {
            state.steps.insert(String(id))
        }
    }
}

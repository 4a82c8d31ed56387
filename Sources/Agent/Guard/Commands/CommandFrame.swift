/// A message between the agent and the guard of a command: a byte for the kind, four for the length, and the content.
package struct CommandFrame: Hashable, Sendable {
    package enum Kind: UInt8, Sendable {
        /// From the agent. `start` comes first. The next `input` waits for `taken`.
        case start = 1
        case input, endOfInput, resize, interrupt
        /// From the guard. `exit` comes last, with the code as one byte and then a reason or nothing.
        case stdout, stderr, taken, exit
    }

    package let kind: Kind
    package let content: [UInt8]

    package init(_ kind: Kind, _ content: [UInt8] = []) {
        self.kind = kind
        self.content = content
    }

    package static func resize(rows: UInt16, columns: UInt16) -> CommandFrame {
        CommandFrame(.resize, [rows >> 8, rows, columns >> 8, columns].map { UInt8(truncatingIfNeeded: $0) })
    }

    package var bytes: [UInt8] {
        [kind.rawValue] + [24, 16, 8, 0].map { UInt8(truncatingIfNeeded: content.count >> $0) } + content
    }

    /// Takes a whole frame off the front, and skips those of unknown kinds.
    package static func pop(from bytes: inout [UInt8]) -> CommandFrame? {
        while bytes.count >= 5 {
            let end = 5 + bytes[1...4].reduce(0) { $0 << 8 | Int($1) }
            guard bytes.count >= end else { return nil }
            let frame = Kind(rawValue: bytes[0]).map { CommandFrame($0, Array(bytes[5..<end])) }
            bytes.removeFirst(end)
            if let frame { return frame }
        }
        return nil
    }
}

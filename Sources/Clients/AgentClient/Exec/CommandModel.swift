import Digests
import Foundation
import LaunchRecords

/// # CommandModel: the messages of `megam exec`, `run` and `forward`
///
/// ```
///   megam, page ── CommandRequest ──▶ gateway ── CommandOrder ──▶ agent     one stream: the command lives as long as it
///               ◀─────────────────── CommandEvent ───────────────
///               ── CommandInput ────▶ gateway ── InputOrder ────▶           a call for each piece of input
/// ```
///
/// All are JSON. Only the agent keeps a command's state, so input may take any gateway.
/// docs/contributing/decisions/agent.md gives the reasons.
public enum CommandMethod {
    /// ``CommandOrder`` → stream of ``CommandEvent``. FAILED_PRECONDITION asks for a ticket.
    public static let start = "/megam.Commands/Start"
    /// ``InputOrder`` → ``InputReceipt``.
    public static let input = "/megam.Commands/Input"

    /// Returns the key that a caller writes to prove that it may write to the store. The key has only the order's digest, so
    /// its readers cannot learn the command.
    public static func ticket(for order: [UInt8]) -> String { KeyKind.ticket.key(Digest.sha256(order).hexadecimal) }
}

/// A terminal's size, and at the start its type.
public struct Terminal: Record {
    public var rows: UInt16
    public var columns: UInt16
    /// The value of TERM; nil for `xterm`.
    public var type: String?

    public init(rows: UInt16, columns: UInt16, type: String? = nil) {
        self.rows = rows
        self.columns = columns
        self.type = type
    }
}

/// A person's request to run a command.
public struct CommandRequest: Record {
    /// `COMPONENT` or `COMPONENT.INDEX`; nil if the assembly has one component.
    public var instance: String?
    /// The program and its arguments.
    public var command: [String]
    /// true runs it apart from the instance's run, which may have ended.
    public var oneOff: Bool?
    public var terminal: Terminal?
    /// Whether input will follow. A terminal implies it.
    public var input: Bool?
    /// The name or number of a port of the run. If it is set, the agent connects to that port instead of running a command,
    /// and ``command`` is empty.
    public var port: String?

    public static let mostCommandBytes = 64 << 10

    public init(instance: String?, command: [String], oneOff: Bool, terminal: Terminal?, input: Bool) {
        self.instance = instance
        self.command = command
        self.oneOff = oneOff
        self.terminal = terminal
        self.input = input
    }

    /// The first field that is wrong, and its fix.
    public var complaint: (field: String, text: String)? {
        if let port {
            guard command.isEmpty, oneOff != true, terminal == nil else {
                return ("port", "goes with an empty command, and without oneOff and terminal")
            }
            let isValid = Int(port).map((1...65_535).contains) ?? (Names.complaint(about: port) == nil)
            return isValid ? nil : ("port", "must be a port's name, or a number from 1 to 65535")
        }
        if command.first?.isEmpty ?? true { return ("command", "must begin with a program, such as sh") }
        if command.contains(where: { $0.utf8.contains(0) }) { return ("command", "must have no zero byte") }
        if command.reduce(0, { $0 + $1.utf8.count + 1 }) > Self.mostCommandBytes {
            return ("command", "is longer than 64 KiB; pass a script as standard input")
        }
        if let type = terminal?.type, !(1...64).contains(type.utf8.count) || type.utf8.contains(where: { $0 <= 32 }) {
            return ("terminal.type", "must be a name such as xterm-256color")
        }
        return nil
    }
}

/// A request as the agent gets it.
public struct CommandOrder: Record {
    /// `SECRET@NODE`. Input needs it, so it is never logged.
    public var id: String
    public var instance: InstanceID
    /// The assignment's token. It keeps the order from reaching a later launch of the name.
    public var token: Int64
    public var by: String
    public var request: CommandRequest

    /// Makes an order with a random id.
    public init(_ request: CommandRequest, for instance: InstanceID, on node: String, token: Int64, by: String) {
        id = (0..<16).map { _ in UInt8.random(in: .min ... .max) }.hexadecimal + "@" + node
        self.instance = instance
        self.token = token
        self.by = by
        self.request = request
    }
}

/// A command's news. The first is `started`, and the last is `exit`.
public struct CommandEvent: Record {
    public enum Kind: String, Codable, Sendable, CaseIterable { case started, stdout, stderr, exit }

    public var kind: Kind
    /// These three come with `started`.
    public var id: String?
    public var instance: InstanceID?
    public var node: String?
    /// A piece of output.
    public var data: Data?
    /// As in a shell: 128 and the number after a signal, 127 for a missing program, 126 for one that cannot be started.
    public var code: Int32?
    /// Says why it did not start, or why it was ended.
    public var reason: String?

    public init(_ kind: Kind, data: Data? = nil, code: Int32? = nil, reason: String? = nil) {
        self.kind = kind
        self.data = data
        self.code = code
        self.reason = reason
    }
}

/// Input for a running command. Send one with `data` at a time.
public struct CommandInput: Record {
    public var id: String
    /// Numbers the pieces of data from 1, so that a piece that arrives twice is taken once.
    public var sequence: Int?
    public var data: Data?
    /// Closes standard input after the data.
    public var end: Bool?
    /// The terminal's new size.
    public var terminal: Terminal?
    /// Sends SIGINT.
    public var interrupt: Bool?

    public static let mostDataBytes = 256 << 10

    public init(id: String) { self.id = id }

    /// The node of the command.
    public var node: String { String(id.drop { $0 != "@" }.dropFirst()) }
}

/// Input as the agent gets it. The assembly and the person must be those of the command.
public struct InputOrder: Record {
    public var assembly: String
    public var by: String
    public var input: CommandInput

    public init(_ input: CommandInput, assembly: String, by: String) {
        self.assembly = assembly
        self.by = by
        self.input = input
    }
}

/// The answer to input.
public struct InputReceipt: Record {
    /// false if the command has not read the data before; send the same again.
    public var taken: Bool

    public init(taken: Bool) { self.taken = taken }
}

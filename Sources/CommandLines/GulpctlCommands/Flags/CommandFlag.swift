import TextParsing

/// A flag: its name, what kind of value it takes, its default, its line of help.
struct CommandFlag: Sendable {
    let name: String
    var letter: Character?
    let defaultValue: FlagValue
    let help: String
    /// The values that a shell offers for this flag.
    var completion = ValueCompletion.none

    init(name: String, letter: Character? = nil, defaultValue: FlagValue, help: String) {
        self.name = name
        self.letter = letter
        self.defaultValue = defaultValue
        self.help = help
    }

    static func bool(_ name: String, letter: Character? = nil, _ help: String) -> CommandFlag {
        CommandFlag(name: name, letter: letter, defaultValue: .bool(false), help: help)
    }
    static func int(_ name: String, _ help: String) -> CommandFlag {
        CommandFlag(name: name, defaultValue: .int(0), help: help)
    }
    static func string(_ name: String, letter: Character? = nil, _ value: String = "", _ help: String)
        -> CommandFlag
    {
        CommandFlag(name: name, letter: letter, defaultValue: .string(value), help: help)
    }

    /// The same flag with one of a few words as its value.
    func oneOf(_ words: String...) -> CommandFlag {
        var flag = self
        flag.completion = .words(words)
        return flag
    }

    /// The same flag with a path as its value.
    var path: CommandFlag {
        var flag = self
        flag.completion = .files
        return flag
    }

    /// The flag as error texts name it.
    var display: String { letter.map { "-\($0), --\(name)" } ?? "--\(name)" }
}

/// The possible values of a flag, for shells to complete.
enum ValueCompletion: Sendable, Equatable {
    case none
    case words([String])
    case files
}

/// A flag's value; the case is the flag's kind.
enum FlagValue: Sendable, Equatable {
    case bool(Bool)
    case int(Int64)
    case duration(Duration)
    case string(String)
    /// Values apart by commas; a flag given again adds to them.
    case list([String])

    /// Reads a value of this value's kind.
    func reading(_ text: String) throws(GoSyntaxError) -> FlagValue {
        switch self {
        case .bool: .bool(try GoSyntax.bool(text))
        case .int: .int(try GoSyntax.int64(text, base: 0))
        case .duration: .duration(try GoDuration.parse(text))
        case .string: .string(text)
        case .list: .list(text.split(separator: ",", omittingEmptySubsequences: false).map(String.init))
        }
    }

    var isBool: Bool { if case .bool = self { true } else { false } }
}

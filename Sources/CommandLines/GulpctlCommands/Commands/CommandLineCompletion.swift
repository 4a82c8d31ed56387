/// Finds the completions for a command line that is being typed. The shells ask for it each time, so that it is right
/// by itself: it is read from the commands' own tables.
enum CommandLineCompletion {
    /// Stands for the names of files, which the shell knows better.
    static let files = ":files"

    private struct Candidate {
        var word: String
        var help = ""
    }

    /// - Parameter words: what follows the program's name, to the cursor; the last one is being typed and may be empty.
    /// - Returns: a line for each word that fits, with a tab and what it means behind it.
    static func answer(to words: [String], _ commands: [Command]) -> String {
        guard let typed = words.last else { return "" }
        return candidates(Array(words.dropLast()), typed, commands)
            .filter { $0.word.hasPrefix(typed) || $0.word == files }
            .map { $0.help.isEmpty ? "\($0.word)\n" : "\($0.word)\t\($0.help)\n" }.joined()
    }

    private static func candidates(_ before: [String], _ typed: String, _ commands: [Command]) -> [Candidate] {
        if before.contains("--") { return [] }
        var rest = before.map { Array($0.utf8) }
        var (flags, next) = (GlobalOptions.flags, commands)
        var arguments: [Candidate] = []
        while !next.isEmpty, let name = Gulpctl.takeWord(from: &rest, flags) {
            // The words after `help` are commands too.
            if name == "help", flags.count == GlobalOptions.flags.count { continue }
            guard let command = Gulpctl.command(named: name, in: next) else { return [] }
            flags = command.flags + GlobalOptions.flags
            next = command.subcommands
            arguments = command.words.map { Candidate(word: $0) }
        }
        if let last = before.last, last.hasPrefix("-"), GlobalOptions.takesNextArgument(last, flags) {
            return values(of: last, flags)
        }
        if typed.hasPrefix("--"), let sign = typed.firstIndex(of: "=") {
            let flag = String(typed[..<sign])
            return values(of: flag, flags).map { $0.word == files ? $0 : Candidate(word: "\(flag)=\($0.word)") }
        }
        if typed.hasPrefix("-") {
            return (flags.map { Candidate(word: "--\($0.name)", help: $0.help) } + [Candidate(word: "--help")])
                .sorted { $0.word < $1.word }
        }
        return next.map { Candidate(word: String($0.word), help: $0.summary) } + arguments
    }

    private static func values(of text: String, _ flags: [CommandFlag]) -> [Candidate] {
        let flag = flags.first { text == "--\($0.name)" || ($0.letter.map { text == "-\($0)" } ?? false) }
        return switch flag?.completion {
        case .words(let words): words.map { Candidate(word: $0) }
        case .files: [Candidate(word: files)]
        case ValueCompletion.none?, nil: []
        }
    }
}

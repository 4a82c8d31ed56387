import EtcdAPI

/// `gulpctl watch -i`: a line of standard input is a watch, or asks for progress.
struct InteractiveWatch {
    private let console: any Console
    private let format: any OutputFormat
    private let session: WatchSession
    private let key: String?
    private let rangeEnd: String?

    init(_ invocation: Invocation, key: String?, rangeEnd: String?) throws {
        let (format, connection) = try invocation.open()
        self.format = format
        self.key = key
        self.rangeEnd = rangeEnd
        console = invocation.console
        session = WatchSession(connection)
    }

    /// Ends with the end of standard input, which etcdctl calls an error.
    func run() async throws {
        try await withThrowingTaskGroup(of: Void.self) { group in
            group.addTask { try await session.run(endsWithTheLastWatch: false) }
            group.addTask { try await readLines() }
            defer { group.cancelAll() }
            try await group.next()
        }
    }

    private func readLines() async throws {
        for await line in console.lines() { try await execute(line) }
        throw CommandFailure("error reading watch request line: EOF", .invalidInput)
    }

    private func execute(_ line: [UInt8]) async throws {
        let words = try LineWords.split(line)
        let text = String(decoding: line, as: UTF8.self)
        switch words.first.map({ String(decoding: $0, as: UTF8.self) }) {
        case nil: console.writeError("Invalid command: \(text) (watch and progress supported)\n")
        case "progress": try await session.requestProgress()
        case "watch" where words.count < 2 && key == nil:
            console.writeError("Invalid command \(text) (command type or key is not provided)\n")
        case "watch": try await watch(Array(words.dropFirst()), line: text)
        default: console.writeError("Invalid command \(text) (only support watch)\n")
        }
    }

    /// Flags count for their line only. A line that cannot be read ends the program, as with etcdctl;
    /// keys that contradict the flags do not.
    private func watch(_ arguments: [[UInt8]], line: String) async throws {
        let flags: ParsedFlags
        do {
            flags = try FlagParser(WatchCommand.command.flags).parse(arguments)
        } catch {
            throw CommandFailure(error.text, .badArguments)
        }
        if flags.bool("help") { throw CommandFailure("pflag: help requested", .badArguments) }
        let words = try WatchArguments.Words(flags, key: key, rangeEnd: rangeEnd)
        if words.keys.isEmpty, words.command.isEmpty { throw CommandFailure("bad number of arguments", .badArguments) }
        do {
            let watch = try WatchArguments(words, flags)
            let printer = WatchPrinter(format: format, console: console, command: watch.command)
            try await session.add(watch.create, printer: printer)
        } catch let failure as CommandFailure {
            console.writeError("Invalid command \(line) (\(failure.text))\n")
        }
    }
}

/// Finds the first TCP port that the last stage of a Dockerfile exposes. It does not know the ports of base images.
struct ExposedPort {
    private struct Stage {
        var port: Int?
        /// The values of `ARG` and `ENV` that are numbers. No other value can be a port.
        var numbers: [String: Int] = [:]
    }

    /// The arguments before the first `FROM`.
    private var global: Stage?
    private var stage = Stage()
    private var stageName: String?
    private var earlierStages: [String: Stage] = [:]

    static func first(in dockerfile: String) -> Int? {
        var reader = ExposedPort()
        Dockerfile.forEachInstruction(in: dockerfile) { reader.read($0) }
        return reader.stage.port
    }

    private mutating func read(_ words: [String]) {
        let operands: [String] = words.dropFirst().filter { !$0.hasPrefix("--") }
        switch words.first?.uppercased() ?? "" {
        case "FROM":
            if global == nil { global = stage }
            if let stageName { earlierStages[stageName] = stage }
            stage = earlierStages[operands.first?.lowercased() ?? ""] ?? Stage()
            stageName = operands.dropFirst(2).first?.lowercased()
        case "ENV" where operands.count == 2 && !operands[0].contains("="):
            assign(operands[1], to: operands[0])
        case "ENV", "ARG":
            for operand in operands {
                let name = String(operand.prefix { $0 != "=" })
                if name != operand {
                    assign(String(operand.dropFirst(name.count + 1)), to: name)
                } else if let number = global?.numbers[name], stage.numbers[name] == nil {
                    assign("\(number)", to: name)
                }
            }
        case "EXPOSE" where stage.port == nil:
            let ports: [Int] = operands.compactMap { tcpPort($0) }
            stage.port = ports.first
        default: break
        }
    }

    private mutating func assign(_ value: String, to name: String) {
        let found = number(value)
        // Each stage copies its base's table, so the table's size is bounded.
        if found == nil || stage.numbers[name] != nil || stage.numbers.count < 100 { stage.numbers[name] = found }
    }

    private func tcpPort(_ word: String) -> Int? {
        let port = String(word.prefix { $0 != "/" })
        let suffix = word.dropFirst(port.count).lowercased()
        guard suffix.isEmpty || suffix == "/tcp" else { return nil }
        // A range stands for its first port.
        guard let found = number(port) ?? Int(port.prefix { $0 != "-" }), (1...65_535).contains(found) else {
            return nil
        }
        return found
    }

    /// Reads `8000`, `$PORT`, `${PORT}` and `${PORT:-8000}`.
    private func number(_ word: String) -> Int? {
        guard word.hasPrefix("$") else { return Int(word) }
        guard word.hasPrefix("${"), word.hasSuffix("}") else { return stage.numbers[String(word.dropFirst())] }
        let inner = word.dropFirst(2).dropLast()
        let name = String(inner.prefix { $0 != ":" })
        let rest = inner.dropFirst(name.count)
        guard rest.isEmpty || rest.hasPrefix(":-") else { return nil }
        return stage.numbers[name] ?? Int(rest.dropFirst(2))
    }
}

import StoreSimulation

/// One line of a scenario, such as `30 kill n2 for 45`.
struct Step: CustomStringConvertible {
    let time: Microseconds
    let verb: Verb
    /// One of the choices for each of the verb's parameters.
    let arguments: [String]
    /// 0 for a verb that does not last.
    let duration: Microseconds

    var application: Application { value(of: [.application], Application.init) }
    var flaw: Release.Flaw { value(of: [.flaw], Release.Flaw.init) }
    var sickness: FaultKind { value(of: [.sickness], FaultKind.init) }
    var number: Int { value(of: [.count, .index, .minimum]) { Int($0) } }
    var offset: Microseconds { .seconds(value(of: [.offset]) { Int($0) }) }
    var machines: [String] { arguments(for: [.machine, .voter, .engineHost]) }

    /// The line without its time.
    var action: String {
        ([verb.rawValue] + arguments + (verb.form.lasts ? ["for", Self.text(of: duration)] : [])).joined(separator: " ")
    }

    var description: String { "\(Self.text(of: time)) \(action)" }

    private func arguments(for parameters: [Verb.Parameter]) -> [String] {
        zip(verb.form.parameters, arguments).filter { parameters.contains($0.0) }.map(\.1)
    }

    private func value<Value>(of parameters: [Verb.Parameter], _ read: (String) -> Value?) -> Value {
        guard let value = arguments(for: parameters).first.flatMap(read) else {
            preconditionFailure("\(verb) has no \(parameters)")
        }
        return value
    }

    private static func text(of time: Microseconds) -> String {
        time % .seconds(1) == 0 ? "\(time / .seconds(1))" : "\(Double(time) / 1e6)"
    }
}

extension Step {
    private static let longestSeconds = 86_400.0

    init(words: [String]) throws(ScenarioError) {
        guard words.count > 1, let verb = Verb(rawValue: words[1]) else {
            let wrong = words.count > 1 ? "\(words[1]) is no verb; " : ""
            throw ScenarioError("\(wrong)write SECONDS VERB, with a verb that --help lists")
        }
        let form = verb.form
        let arguments = Array(words.dropFirst(2).prefix(form.parameters.count))
        guard words.count == 2 + form.parameters.count + (form.lasts ? 2 : 0),
            !form.lasts || words[words.count - 2] == "for"
        else { throw ScenarioError("write SECONDS \(verb.usage)") }
        for (parameter, word) in zip(form.parameters, arguments) where !parameter.choices.contains(word) {
            throw ScenarioError(
                "\(word) is no \(parameter.rawValue); there are \(parameter.choices.joined(separator: ", "))")
        }
        self.init(
            time: try Self.time(words[0]), verb: verb, arguments: arguments,
            duration: form.lasts ? max(1, try Self.time(words[words.count - 1])) : 0)
    }

    private static func time(_ word: String) throws(ScenarioError) -> Microseconds {
        guard let seconds = Double(word), (0...longestSeconds).contains(seconds) else {
            throw ScenarioError("\(word) is no time; give seconds from 0 to \(Int(longestSeconds))")
        }
        return Microseconds((seconds * 1e6).rounded())
    }
}

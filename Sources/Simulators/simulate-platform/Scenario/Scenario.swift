import StoreSimulation

/// The commands and faults of one run. Its seed decides everything else, such as delays and the order of tasks.
///
/// As text it has a line for each ``Step``, and may have `seed N`, `breaks PROMISE` and comments after `#`.
struct Scenario: CustomStringConvertible {
    var seed: UInt64 = 1
    var steps: [Step] = []
    /// The promise that a known fault breaks here. The scenario then passes only if that happens with some seed.
    var expectedBreach: Promise?

    /// The end of the last step.
    var end: Microseconds { (steps.map { $0.time + $0.duration }.max() ?? 0) + .seconds(1) }

    var description: String {
        let head = ["seed \(seed)"] + (expectedBreach.map { ["breaks \($0.rawValue)"] } ?? [])
        return (head + steps.map(\.description)).map { $0 + "\n" }.joined()
    }
}

struct ScenarioError: Error, CustomStringConvertible {
    let description: String

    init(_ description: String) { self.description = description }
}

extension Scenario {
    init(text: String) throws(ScenarioError) {
        for (index, line) in text.split(omittingEmptySubsequences: false, whereSeparator: \.isNewline).enumerated() {
            let words = line.prefix { $0 != "#" }.split(whereSeparator: \.isWhitespace).map(String.init)
            do throws(ScenarioError) { try read(words) } catch { throw ScenarioError("line \(index + 1): \(error)") }
        }
    }

    private mutating func read(_ words: [String]) throws(ScenarioError) {
        switch words.first {
        case nil: break
        case "seed":
            guard words.count == 2, let seed = UInt64(words[1]) else { throw ScenarioError("write seed NUMBER") }
            self.seed = seed
        case "breaks":
            guard words.count == 2, let promise = Promise(rawValue: words[1]) else {
                throw ScenarioError(
                    "write breaks and one of \(Promise.allCases.map(\.rawValue).joined(separator: ", "))")
            }
            expectedBreach = promise
        default: steps.append(try Step(words: words))
        }
    }
}

// MARK: Drawing

extension Scenario {
    /// The applications run by then.
    private static let firstDraw = Microseconds.seconds(40)
    private static let drawingTime = Microseconds.seconds(150)

    /// Launches the applications, and then draws steps. Each seed knows only some of the verbs, so that those come often
    /// and meet each other.
    init(drawnFrom seed: UInt64) {
        self.seed = seed
        var random = SimulationRandom(seed: ~seed)
        steps = Application.allCases.map {
            Step(time: .seconds(8), verb: .deploy, arguments: [$0.rawValue, Release.Flaw.sound.rawValue], duration: 0)
        }
        steps.append(Step(time: .seconds(35), verb: .backUp, arguments: [], duration: 0))
        // Some promises can be judged only without faults.
        let faultShare = random.pick([0, 150, 400, 400])
        var known = Verb.allCases.filter { $0 == .deploy || random.chance(perMille: $0.isFault ? faultShare : 400) }
        let subject = random.pick([Verb.ofTrials, Verb.ofPools, [], []])
        known.removeAll(where: (Verb.ofTrials + Verb.ofPools).contains)
        known += subject.filter { !$0.isFault || faultShare > 0 }
        if subject == Verb.ofTrials {
            steps.insert(Step(time: .seconds(6), verb: .secure, arguments: [], duration: 0), at: 0)
        }
        if subject == Verb.ofPools {
            steps.insert(Step(time: .seconds(6), verb: .pool, arguments: ["1"], duration: 0), at: 0)
        }
        let verbs = known.flatMap { Array(repeating: $0, count: $0.form.weight) }
        let longestGap = Microseconds.seconds(random.pick([10, 20, 40]))
        var time = Self.firstDraw
        while time < Self.firstDraw + Self.drawingTime {
            steps.append(Self.draw(random.pick(verbs), at: time, &random))
            let isAtOnce = random.chance(perMille: 200)
            time += random.below(isAtOnce ? .milliseconds(100) : longestGap) / 1_000 * 1_000
        }
    }

    private static func draw(_ verb: Verb, at time: Microseconds, _ random: inout SimulationRandom) -> Step {
        var arguments = verb.form.parameters.map { random.pick($0.choices) }
        if let place = verb.form.parameters.firstIndex(of: .flaw) {
            // A launch with a closed port would run, and the simulator lacks the probes that open its incident.
            let flaws: [Release.Flaw] = [.sound, .sound, .sound, .crashes, .crashesLate, .neverReady]
            arguments[place] = random.pick(flaws).rawValue
        }
        // A scale of the one instance with data would only add another like it.
        if verb == .scale, arguments[0] == Application.files.rawValue { arguments[0] = Application.web.rawValue }
        let longest = random.pick([5, 20, 20, 60, 150])
        let duration = verb.form.lasts ? Microseconds.seconds(random.between(1, longest)) : 0
        return Step(time: time, verb: verb, arguments: arguments, duration: duration)
    }
}

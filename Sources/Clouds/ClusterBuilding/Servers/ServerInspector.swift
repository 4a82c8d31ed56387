import ClusterPlanning
import Foundation

/// Looks at servers before anything is installed on them. It leaves nothing behind but a listener, for at most two minutes.
struct ServerInspector: Sendable {
    let shell: SecureShell
    let jump: String?

    /// Returns the facts of the servers that answer, and a complaint about each of the others.
    func describe(_ destinations: [String]) async -> (facts: [ServerFacts], complaints: [String]) {
        let answers = await onEach(destinations) { destination throws(BuildProblem) in try await describe(destination)
        }
        return (answers.compactMap { try? $0.get() }, Self.complaints(destinations, answers))
    }

    /// Lets the new servers listen, and returns the probes that got through.
    ///
    /// - Throws: ``ServerSurvey/Unfit`` if a server could not take part.
    func reached(in survey: ServerSurvey) async throws -> Set<ServerSurvey.Probe> {
        let probes = survey.probes
        guard !probes.isEmpty else { return [] }
        let destinations = survey.newcomers.map(\.destination)
        let secret = String(UInt64.random(in: .min ... .max), radix: 36)
        let words = Dictionary(destinations.enumerated().map { ($1, "\(secret)-\($0)") }) { first, _ in first }
        for facts in survey.newcomers { shell.onNews(facts.hostName, .step("trying its ports")) }
        let started = await onEach(destinations) { destination throws(BuildProblem) in
            let ports = ServerFacts.ports(ofVoter: survey.isVoter(destination))
            try await remote(destination).run(
                "open its ports for a test", Script.listening(at: ports, saying: words[destination] ?? "").text)
        }
        let origins = Set(probes.map(\.from)).sorted()
        let held = survey.nodeToForget?.address
        let freed = survey.predecessors.values.map(\.address).filter { $0 != held }.sorted()
        let connected = await onEach(origins) { origin throws(BuildProblem) in
            let lines = probes.enumerated().filter { $0.element.from == origin }.map { index, probe in
                let word = probe.expectsAnswer ? words[probe.to] ?? "" : ""
                let datagram = probe.address == held ? "marked-udp" : "udp"
                return "\(index) \(probe.isUDP ? datagram : "tcp") \(probe.address) \(probe.port) \(word)"
            }
            return try await remote(origin).run(
                "try the other servers' ports", Script.probing(lines, afterFreeing: freed).text)
        }
        let received = await onEach(destinations) { destination throws(BuildProblem) in
            try await remote(destination).run("end the listeners", Script.collecting.text)
        }
        let complaints = Self.complaints(destinations, started) + Self.complaints(origins, connected)
        guard complaints.isEmpty else { throw ServerSurvey.Unfit(complaints) }
        // Without a server's datagrams, its UDP port would pass for closed.
        if case let lost = Self.complaints(destinations, received), !lost.isEmpty { throw ServerSurvey.Unfit(lost) }
        let lines = Set((connected + received).flatMap { ((try? $0.get()) ?? "").split(separator: "\n") })
        return Set(probes.enumerated().filter { lines.contains("reached \($0.offset)") }.map(\.element))
    }

    private func target(_ destination: String) -> ShellTarget {
        ShellTarget(server: destination, at: destination, jump: jump)
    }

    private func remote(_ destination: String) -> RemoteShell { RemoteShell(target(destination), shell) }

    private static func complaints<Value>(_ destinations: [String], _ results: [Result<Value, BuildProblem>])
        -> [String]
    {
        zip(destinations, results).compactMap { destination, result in
            guard case .failure(let problem) = result else { return nil }
            return "\(destination): " + ([problem.onServer] + problem.output.suffix(3)).joined(separator: "; ")
        }
    }

    private func describe(_ destination: String) async throws(BuildProblem) -> ServerFacts {
        let before = Int(Date().timeIntervalSince1970)
        let answer = try await remote(destination).run("describe itself", Script.describing.text)
        var facts = ServerFacts(
            of: destination, answer: answer, asked: before...max(before, Int(Date().timeIntervalSince1970) + 1))
        facts.dialled = try await shell.dialledAddress(of: target(destination))
        return facts
    }
}

/// Works on all items at once, and returns the results in their order. One failure does not end the others' work.
func onEach<Item: Sendable, Value: Sendable>(
    _ items: [Item], _ work: @escaping @Sendable (Item) async throws(BuildProblem) -> Value
) async
    -> [Result<Value, BuildProblem>]
{
    await withTaskGroup(of: (Int, Result<Value, BuildProblem>).self) { group in
        for (index, item) in items.enumerated() {
            group.addTask {
                do throws(BuildProblem) { return (index, .success(try await work(item))) } catch {
                    return (index, .failure(error))
                }
            }
        }
        var results: [(Int, Result<Value, BuildProblem>)] = []
        for await result in group { results.append(result) }
        return results.sorted { $0.0 < $1.0 }.map(\.1)
    }
}

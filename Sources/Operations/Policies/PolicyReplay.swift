import AssemblyFile
import Feedback
import LaunchModel
import PolicyPlanning

/// The decisions that policies would have made.
public struct Replayed: Codable, Sendable {
    public var from: Timestamp
    public var until: Timestamp
    public var decisions: [Steering.Decision]
}

/// Stored or proposed policies, ready for a replay on recorded feedback. It does no I/O.
public struct PolicyReplay: Sendable {
    private var specification: AssemblySpecification
    private let policies: [Policy]

    private var name: String { specification.name }
    /// The components that a recording must hold.
    public var subjects: Set<String> { Set(policies.flatMap(\.components).map { "\(name).\($0)" }) }
    /// The metrics that a recording must hold.
    public var metrics: Set<String> { Set(policies.compactMap(\.scale?.metric) + [Metric.healthy.rawValue]) }

    /// - Parameters:
    ///   - proposed: a file of policies; nil for the stored ones.
    ///   - only: the name of the one policy to replay.
    /// - Throws: `OperationError` or `AssemblyFileError`.
    public init(
        _ stored: AssemblySpecification, proposed: [UInt8]? = nil, file: String = "policies", only: String? = nil
    ) throws {
        specification = stored
        var names = stored.policies?.map(\.name) ?? []
        if let proposed { names = try AssemblyFile.readPolicies(proposed, file: file, into: &specification) }
        if let complaint = specification.complaint() {
            throw OperationError(.refused, "\(stored.name) is invalid: \(complaint)")
        }
        policies = try (only.map { [$0] } ?? names).map(specification.policy).filter { $0.place == nil }
        guard !policies.isEmpty else {
            throw OperationError(.refused, "only scale and heal policies can be replayed; give a file with one")
        }
    }

    /// Replays the recording, or throws if it has nothing of the assembly.
    ///
    /// - Parameter checkpoint: is called before each step, and ends the replay by throwing.
    public func replay(_ recording: Recording, checkpoint: () throws -> Void = {}) throws -> Replayed {
        let frames = ownFrames(in: recording)
        guard let start = frames.map(\.start).min(), let end = frames.map(\.time).max() else {
            try Recording.requireWhole(gaps: recording.gaps)
            throw OperationError(.refused, "no feedback of \(name) is recorded; let it run for a while")
        }
        return Replayed(
            from: Timestamp(milliseconds: max(start, end - Replay.longestMilliseconds)),
            until: Timestamp(milliseconds: end),
            decisions: try policies.flatMap {
                try Replay.decisions(of: $0, in: specification, recording: recording.frames, checkpoint: checkpoint)
            }
            .sorted { $0.time < $1.time })
    }

    /// Warns of settings that cannot work, and of each metric that a policy needs and the recording lacks.
    public func warnings(about recording: Recording) -> [String] {
        let frames = ownFrames(in: recording)
        // A schedule that has ended may still lie within the recording.
        let start = Timestamp(milliseconds: frames.map(\.start).min() ?? 0)
        return specification.policyWarnings(only: policies.map(\.name), now: start).map(\.description)
            + policies.compactMap(\.scale?.metric)
            .filter { metric in !frames.contains { $0.samples.values.contains { $0[metric] != nil } } }
            .map { "the recording has no metric \($0); `megam top \(name)` shows the metrics" }
    }

    private func ownFrames(in recording: Recording) -> [Frame] {
        recording.frames.values.joined().filter { $0.samples.keys.contains { $0.hasPrefix("\(name).") } }
    }
}

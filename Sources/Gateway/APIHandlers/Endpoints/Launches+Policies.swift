import APIRequests
import AnalyticsClient
import AssemblyFile
import AssemblySources
import LaunchModel
import Operations
import REST

extension Launches {
    private struct ListedPolicy: Codable {
        var policy: Policy
        var count: Int?
        var hindrance: String?
        var lastDecision: Steering.Decision?
        /// The policy as a file.
        var text: String
    }

    private struct PolicyFile: Decodable, Exemplified {
        static let examples = PolicyOrder.examples
        var text, base64, fileName: String?
    }

    private struct PolicyReplayResult: Codable {
        var from, until: Timestamp
        var decisions: [Steering.Decision]
        var warnings, gaps: [String]
    }

    private static let policy = Parameter.path("policy", "The policy.", example: "mend")
    private static let usualFileName = "policies.yaml"

    var policyRoutes: [Route] {
        let (all, name, access) = ("/v2/assemblies/{name}/policies", Parameters.name, Route.Access.role(.operator))
        return [
            .json(
                .get, all, "Lists policies with their last decisions.", parameters: Parameters.pagedName,
                handler: policies),
            .json(
                .post, all, "Sets or removes several policies.", access: access, parameters: [name],
                body: PolicyOrder.self, handler: changePolicies
            ).conditional(),
            .json(
                .put, "\(all)/{policy}", "Sets a policy.", access: access, parameters: [name, Self.policy],
                body: PolicyFile.self, handler: setPolicy
            ).conditional(),
            .json(
                .delete, "\(all)/{policy}", "Removes a policy.", access: access, parameters: [name, Self.policy],
                handler: removePolicy
            ).conditional(),
            .json(
                .post, "/v2/assemblies/{name}/policy-test", "Replays policies on past feedback.", parameters: [name],
                body: PolicyReplayRequest.self, handler: replay
            ).sharing(Replays.shares).unaudited().limitingBody(to: 16 << 20),
        ]
    }

    /// Returns the bytes of a file of policies.
    private static func decodedFile(text: String?, base64: String?) async throws -> [UInt8] {
        try await explaining {
            try await ReadingThreads.run {
                try bytes(text: text, base64: base64)
            }
        }
    }

    private static func bytes(text: String?, base64: String?) throws -> [UInt8] {
        if let text, base64 == nil { return Array(text.utf8) }
        guard text == nil, let base64 else {
            throw Problem.invalid("text", "give the file either as `text` or as `base64`")
        }
        guard let bytes = Upload.bytes(ofBase64: base64) else { throw Problem.invalid("base64", "is not valid base64") }
        return bytes
    }

    private func policies(_ call: Call) async throws -> Listing<ListedPolicy> {
        let viewed = try await assemblySnapshot(call)
        call.setVersion(viewed.version)
        let listed: [ListedPolicy] = try viewed.entry.memo.value {
            let statuses = viewed.assembly.policyStatuses
            return zip(statuses, try viewed.redaction.hide(in: statuses)).map { stored, shown in
                ListedPolicy(
                    policy: shown.policy, count: shown.count, hindrance: shown.hindrance,
                    lastDecision: shown.lastDecision,
                    text: EditableFile.text(of: stored.policy, in: viewed.assembly.specification))
            }
        }
        let page = try call.page(listed.indices) { $0 }
        return Listing(items: page.items.map { listed[$0] }, next: page.next)
    }

    private func changePolicies(_ call: Call, _ order: PolicyOrder) async throws -> Revised {
        guard let remove = order.remove else {
            let bytes = try await Self.decodedFile(text: order.text, base64: order.base64)
            return try await change(call) {
                try await $0.setPolicies(of: $1, bytes, file: order.fileName ?? Self.usualFileName)
            }
        }
        guard order.text == nil, order.base64 == nil else {
            throw Problem.invalid("remove", "give it or a file, not both")
        }
        return try await change(call) { try await $0.removePolicies(of: $1, remove) }
    }

    private func setPolicy(_ call: Call, _ file: PolicyFile) async throws -> Revised {
        let bytes = try await Self.decodedFile(text: file.text, base64: file.base64)
        let policy = call[Self.policy]
        return try await change(call) { store, name in
            try await store.setPolicies(of: name, bytes, file: file.fileName ?? Self.usualFileName) { names in
                guard names == [policy] else {
                    throw Problem.invalid("text", "must hold the policy \(policy), and no other")
                }
            }
        }
    }

    private func removePolicy(_ call: Call) async throws -> Revised {
        try await change(call) { try await $0.removePolicies(of: $1, [call[Self.policy]]) }
    }

    private func replay(_ call: Call, _ order: PolicyReplayRequest) async throws -> PolicyReplayResult {
        let viewed = try await assemblySnapshot(call)
        var proposed: [UInt8]?
        if order.text != nil || order.base64 != nil {
            proposed = try await Self.decodedFile(text: order.text, base64: order.base64)
        }
        guard let span = Parameters.timeAgo(order.since ?? "1d") else {
            throw Problem.invalid("since", "must be an age such as 1h, or a time in the past")
        }
        let (specification, redaction) = try Self.replayed(viewed, for: call.caller)
        return try await explaining(hiding: redaction) {
            let trial = try await ReadingThreads.run { [specification, proposed] in
                try PolicyReplay(
                    specification, proposed: proposed, file: order.fileName ?? Self.usualFileName, only: order.policy)
            }
            var recording =
                if let text = order.recording {
                    try await ReadingThreads.run { try Self.parse(recording: text) }
                } else {
                    await recording(of: viewed, subjects: trial.subjects, metrics: trial.metrics, last: span)
                }
            var warnings: [String] = []
            if order.recording == nil {
                warnings = await AnalyticsClient(store: client).addPast(
                    to: &recording.frames, assembly: viewed.assembly.name, launch: viewed.assembly.launch,
                    metrics: trial.metrics, lastMilliseconds: span)
            }
            let (replayed, lacks) = try await Replays.run(trial, on: recording)
            return try redaction.hide(
                in: PolicyReplayResult(
                    from: replayed.from, until: replayed.until, decisions: replayed.decisions,
                    warnings: warnings + lacks, gaps: recording.gaps))
        }
    }

    /// Returns the specification for a replay, and the redaction for its answer.
    ///
    /// The answer quotes the caller's own text, where a mark would confirm a guessed secret. So a viewer's replay runs on
    /// a specification without secrets, and its answer stays as it is.
    private static func replayed(_ viewed: AssemblySnapshot, for caller: Caller) throws -> (
        AssemblySpecification, Redaction
    ) {
        let organisation = viewed.assembly.organisation ?? Ownership.standard
        var specification = viewed.assembly.specification
        if caller.may(.operator, in: organisation) {
            // `${password}` could otherwise be quoted back in pieces.
            specification.inputs = specification.inputs.mapValues(viewed.redaction.hide)
            return (specification, viewed.redaction)
        }
        for index in specification.components.indices { specification.components[index].files?.digest = noDigest }
        specification = try viewed.redaction.hide(in: specification)
        // A secret in a field such as the image leaves no valid specification.
        if specification.complaint() != nil { try caller.require(.operator, in: organisation) }
        return (specification, Redaction([]))
    }

    private static let noDigest = String(repeating: "0", count: 64)

    private static func parse(recording text: String) throws -> Recording {
        guard text.utf8.count(where: { $0 == UInt8(ascii: "\n") }) <= 500_000 else {
            throw Problem.invalid("recording", "may have at most 500,000 lines")
        }
        var recording = Recording()
        let lines = Array(text.utf8).split(separator: UInt8(ascii: "\n"), omittingEmptySubsequences: false)
        for (number, line) in zip(1..., lines) where line.contains(where: { $0 > UInt8(ascii: " ") }) {
            do { try recording.append(Recording.Line(json: Array(line))) } catch {
                throw Problem.invalid("recording", "line \(number): \(error); give the output of megam top -o json")
            }
        }
        return recording
    }
}

import EtcdClient
import Trust

extension UseSurvey {
    /// Like ``used(among:)``, on any machine. A secure cluster's worker may read no revision, so a voter looks for it.
    func used(among held: Set<String>, on trust: MachineTrust?) async throws -> Set<String>? {
        guard let trust, trust.machine.role == .worker, trust.stage >= .encrypted else {
            return try await used(among: held)
        }
        guard try await ownRevision() != nil else { return nil }
        var rest = Array(held)[...]
        var used: Set<String> = []
        while !rest.isEmpty {
            let call = UsedBundlesCall(digests: Set(rest.prefix(UsedBundlesCall.maxDigests)))
            used.formUnion(try await client.ask(call, timeout: .seconds(60)))
            rest = rest.dropFirst(UsedBundlesCall.maxDigests)
        }
        return used
    }
}

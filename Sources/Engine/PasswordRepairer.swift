import AssemblySources
import EtcdClient
import LaunchModel
import Operations
import Scheduler

/// Repairs the routes' passwords that release 0.4 has made from placeholders (docs/contributing/decisions/secrets.md).
///
/// It looks at every new revision, because an old megam or gateway may write one at any time.
struct PasswordRepairer {
    private let store: LaunchStore
    /// For each assembly, the launch and its last revision that need no repair.
    private var checked: [String: (launch: Int64, revision: Int)] = [:]

    init(client: EtcdClient) { store = LaunchStore(client: client, caller: "the engine") }

    /// Repairs all that it can, and then throws the first failure.
    mutating func work(on view: ClusterView) async throws {
        checked = checked.filter { view.assemblies[$0.key]?.specification?.createRevision == $0.value.launch }
        var failure: (any Error)?
        // Release 0.4 writes no copy, and the routes of a preview are not those of its file.
        for (name, assembly) in view.assemblies where TrialID(ofAssembly: name) == nil {
            guard let stored = assembly.specification, let specification = stored.value else { continue }
            let number = specification.revisionNumber
            let last = checked[name]?.revision ?? 0
            guard number > last else { continue }
            do {
                // The view has only the newest revision.
                if number > last + 1 || specification.mayHaveGeneratedPassword {
                    guard try await repair(name, after: last) else { continue }
                }
                checked[name] = (stored.createRevision, number)
            } catch { failure = failure ?? error }
        }
        if let failure { throw failure }
    }

    private func repair(_ name: String, after last: Int) async throws -> Bool {
        try await store.repairRoutePasswords(of: name, after: last) { revision, file in
            try await ReadingThreads.run {
                EarlierRevision(revision, file: file.flatMap { try? KeptFile(json: $0) }).repairingRoutePasswords()
            }
        }
    }
}

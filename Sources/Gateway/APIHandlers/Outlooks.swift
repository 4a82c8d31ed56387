import Dispatch
import EtcdClient
import Incidents
import Operations
import Waiting

/// Keeps the forecast for the loss of each machine. A small cluster's is computed when somebody asks, and a large one's
/// in the background.
actor Outlooks {
    private let client: EtcdClient
    private let view: LiveView
    private let shared = SharedAnswers<Outlook>()
    private var latest: (outlook: Outlook, revision: Int64)?

    init(client: EtcdClient, view: LiveView) {
        self.client = client
        self.view = view
    }

    /// Returns nil until the first outlook of a large cluster is done.
    func outlook(of snapshot: ClusterSnapshot) async throws -> Outlook? {
        if Self.isLarge(snapshot) { return latest?.outlook }
        // A change of the voters does not change the snapshot's revision, so compute the forecast again even if the snapshot
        // is the same.
        return try await shared.answer(to: "outlook") { try await self.compute(snapshot) }
    }

    /// Works until its task is cancelled, for at most a tenth of the time.
    func run() async {
        var pause = Duration.seconds(2)
        while (try? await Task.sleep(for: pause)) != nil {
            pause = .seconds(5)
            guard let snapshot = await view.latest, Self.isLarge(snapshot), snapshot.revision != latest?.revision else {
                continue
            }
            let began = ContinuousClock.now
            _ = try? await compute(snapshot)
            pause = max(pause, began.duration(to: .now) * 9)
        }
    }

    private static func isLarge(_ snapshot: ClusterSnapshot) -> Bool {
        snapshot.records.nodes.count * max(20, snapshot.records.assignments.count) > 1_000
    }

    private func compute(_ snapshot: ClusterSnapshot) async throws -> Outlook {
        let store = try await client.voters(besides: snapshot.records)
        let outlook = try await DispatchQueue.global().result { Outlook(snapshot.inventory.forecaster(on: store)) }
        latest = (outlook, snapshot.revision)
        return outlook
    }
}

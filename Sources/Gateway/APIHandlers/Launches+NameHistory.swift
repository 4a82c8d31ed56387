import LaunchModel
import Operations
import REST

extension Launches: NameLookup {
    /// Returns the store's evidence of who has owned a name.
    package func history(ofName name: String) async throws -> NameHistory {
        var history = try await snapshot().history(ofName: name)
        for secret in try await secrets(of: name) {
            history.reservations.append(.init(.used, by: secret.organisation, at: secret.updatedAt.milliseconds))
        }
        return history
    }
}

extension ClusterSnapshot {
    fileprivate func history(ofName name: String) -> NameHistory {
        var history = NameHistory()
        history.launchedIn = organisation(of: name)
        for tracked in requests(in: .everything) where tracked.value.subject == name {
            let request = tracked.value
            guard request.action != .drain, let holder = owner(of: name, at: tracked.position) else { continue }
            history.launches.append(
                .init(request.action == .launch ? .launched : .used, by: holder, at: request.time.milliseconds))
            if request.action == .destroy, request.state == .done, let end = request.endedAt {
                history.launches.append(.init(.destroyed, by: holder, at: end.milliseconds))
            }
        }
        if let holder = history.launchedIn {
            var notes = (inventory.revisions[name] ?? [:]).values.compactMap { $0.value.revision }
            if let newest = inventory.specifications[name]?.value.revision { notes.append(newest) }
            for note in notes {
                history.launches.append(
                    .init(note.cause == .launch ? .launched : .used, by: holder, at: note.time.milliseconds))
            }
        } else if let last = history.launches.last, !volumes(leftBy: name).isEmpty {
            history.reservations.append(last)
        }
        return history
    }
}

/// Requests for progress that wait for their watches.
///
/// A progress notice promises that all events up to a revision were sent, so a watch that is catching up holds it back.
/// Each asker waits only once, because one notice answers all its earlier requests.
public struct ProgressRequests<Asker: Hashable & Sendable>: Sendable {
    private struct Request {
        var asker: Asker
        var watches: [WatchID]
        /// The watch that held the notice back last time. Checking it first often saves checking the others.
        var obstacle: WatchID?
    }
    private var waiting: [Request] = []
    private var askers: Set<Asker> = []

    public init() {}

    /// - Parameter watches: the watches that the notice covers.
    public mutating func add(_ asker: Asker, behind watches: [WatchID]) {
        if !askers.insert(asker).inserted, let index = waiting.firstIndex(where: { $0.asker == asker }) {
            // The asker may have created more watches since its earlier request.
            waiting[index].watches = watches
            return
        }
        waiting.append(Request(asker: asker, watches: watches))
    }

    /// Removes and returns the askers that can be answered now, oldest first. Send all deliveries before this call.
    public mutating func takeAnswerable(_ hub: WatchHub) -> [Asker] {
        if waiting.isEmpty { return [] }
        func isObstacle(_ watch: WatchID) -> Bool { !(hub.hasProgress(watch) || hub.request(of: watch) == nil) }
        var answerable: [Asker] = []
        for index in waiting.indices {
            if let obstacle = waiting[index].obstacle, isObstacle(obstacle) { continue }
            waiting[index].obstacle = waiting[index].watches.first(where: isObstacle)
            if waiting[index].obstacle == nil { answerable.append(waiting[index].asker) }
        }
        guard !answerable.isEmpty else { return [] }
        waiting.removeAll { $0.obstacle == nil }
        askers.subtract(answerable)
        return answerable
    }
}

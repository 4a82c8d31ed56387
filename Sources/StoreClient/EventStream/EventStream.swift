import EtcdClient
import LaunchModel
import MessageQueues
import Trust
import Waiting

/// # EventStream: the events of one assembly or of all, read from a position
///
/// The stream is the store's own history of the events' keys, so it costs no further write. The history also has the events
/// that were trimmed or destroyed since. If it is compacted, a reader gets the events that are still stored, and
/// ``EventPage/gap`` says so unless it is certain that none is missing.
public struct EventStream: Sendable {
    /// The most events in a page.
    static let pageEvents = 10_000

    private let client: EtcdClient
    private let assembly: String?

    private var range: KeyRange { .prefix(assembly.map(Keys.events) ?? Keys.assemblies) }

    /// - Parameter assembly: nil for all. The stream of a name goes on through its destruction and later launches.
    public init(_ client: EtcdClient, assembly: String? = nil) {
        self.client = client
        self.assembly = assembly
    }

    /// Returns the position after all events so far.
    public func end() async throws -> EventPosition { EventPosition(revision: try await header().revision) }

    private func header() async throws -> ResponseHeader { try await client.get(.key(Keys.cluster)).header }

    /// Returns the events after a position. To follow the stream, call it again with each page's `next`.
    ///
    /// - Parameter wait: how long to wait if there is no such event yet.
    /// - Throws: `EtcdError`; the same position can then be read again.
    public func read(from position: EventPosition, wait: Duration = .zero) async throws -> EventPage {
        let deadline = ContinuousClock.now + wait
        let first = try await header()
        var page = try await page(after: position, upTo: EventPosition(revision: first.revision))
        while page.events.isEmpty, page.gap == nil, deadline > .now {
            try await client.waitForChange(
                in: [range], after: page.next.revision, onlyPuts: true, atMost: deadline - .now)
            let present = try await header()
            let end = EventPosition(revision: present.revision)
            guard present.clusterID == first.clusterID else {
                return try await startOver(upTo: end, because: "the store was restored or replaced")
            }
            page = try await self.page(after: page.next, upTo: end)
        }
        return page
    }

    private func startOver(upTo end: EventPosition, because reason: String) async throws -> EventPage {
        var page = try await stored(after: .start, upTo: end)
        page.gap = "\(reason), so the events start over"
        return page
    }

    private func page(after position: EventPosition, upTo end: EventPosition) async throws -> EventPage {
        if position == end { return EventPage(next: end) }
        if position > end {
            return try await startOver(
                upTo: end, because: "the store has not reached position \(position): it was restored or replaced")
        }
        if position != .start, let page = try await history(after: position, upTo: end) { return page }
        return try await stored(after: position, upTo: end)
    }

    /// Replays the history; nil if it is compacted.
    private func history(after position: EventPosition, upTo end: EventPosition) async throws -> EventPage? {
        var options = WatchOptions()
        options.ignoresDeletes = true
        let watch = client.watch(range, from: position.nextRevision, options: options)
        // Only an answer about progress tells that the history has no more events, and such a question can get lost.
        let asking = Task {
            for await _ in Ticks(every: .milliseconds(200)).prefix(100) { watch.requestProgress() }
            if !Task.isCancelled { watch.cancel() }
        }
        defer { asking.cancel() }
        var page = EventPage(next: position)
        for try await update in watch {
            switch update {
            case .compacted: return nil
            case .started: watch.requestProgress()
            case .progress(let revision): page.next = max(page.next, EventPosition(revision: revision))
            case .events(let changes):
                page.add(changes.map(\.kv).filter { $0.version == 1 }, after: position)
                page.next = max(page.next, EventPosition(revision: changes.last?.kv.modRevision ?? 0))
            }
            if page.next >= end || page.events.count >= Self.pageEvents { break }
        }
        guard page.next > position else { throw EtcdError(.deadlineExceeded, "the history of events did not arrive") }
        page.cut(to: Self.pageEvents)
        return page
    }

    /// Reads the events that are still stored.
    private func stored(after position: EventPosition, upTo end: EventPosition) async throws -> EventPage {
        var page = EventPage(next: end)
        var oldest: [String: EventPosition] = [:]
        for try await part in client.pages(of: range, size: Self.pageEvents, revision: end.revision) {
            for found in part.kvs.compactMap(EventPosition.init(of:)) {
                if let name = found.assembly, oldest[name] == nil { oldest[name] = found }
            }
            page.add(part.kvs, after: position)
            page.cut(to: Self.pageEvents)
        }
        if position == .start {
            let trimmed = oldest.filter { $0.value.sequence > 1 }.keys.sorted()
            let names = trimmed.prefix(5).joined(separator: ", ") + (trimmed.count > 5 ? " and others" : "")
            if !trimmed.isEmpty { page.gap = "the oldest events of \(names) were trimmed" }
        } else if assembly.flatMap({ oldest[$0] }).map({ $0 > position }) ?? true {
            // Report a possible gap unless the assembly still has an event at or before the position. Only that proves that
            // no later event was trimmed or destroyed.
            page.gap =
                "the history after position \(position) is compacted; events that were trimmed or destroyed since are missing"
        }
        return page
    }
}

extension EtcdClientOptions {
    /// Lets the client read the events of a secure cluster, which are stored sealed. It changes nothing in an open cluster.
    ///
    /// The cluster gives a user the key of an assembly's events if the user may read `/megam/assemblies/NAME/events/`.
    public mutating func openSealedEvents() { sealSecrets() }
}

/// Decides when a bundle or an image that no revision names is dropped. A restart forgets the times, which only keeps it longer.
struct Retention {
    /// The time that an uploader has to write its revision, however short the grace is.
    static let promiseTime = Duration.seconds(3_600)

    private(set) var unusedSince: [String: ContinuousClock.Instant] = [:]
    private var promised: [String: ContinuousClock.Instant] = [:]

    mutating func promise(_ digest: String, at now: ContinuousClock.Instant) {
        promised[digest] = now
        unusedSince[digest] = nil
    }

    func isPromised(_ digest: String) -> Bool { promised[digest] != nil }

    /// After a failed deletion, makes the next review return the digest again if it is still unused then.
    mutating func keepDue(_ digest: String, at start: ContinuousClock.Instant, grace: Duration) {
        if !isPromised(digest) { unusedSince[digest] = start - grace }
    }

    /// Takes the result of a survey that began at `start`, and returns the bundles to drop.
    mutating func review(
        _ held: Set<String>, used: Set<String>, at start: ContinuousClock.Instant, grace: Duration
    ) -> [String] {
        promised = promised.filter { digest, time in
            time >= start || (!used.contains(digest) && start - time < Self.promiseTime)
        }
        let unused = held.subtracting(used).subtracting(promised.keys)
        let since = Dictionary(uniqueKeysWithValues: unused.map { ($0, unusedSince[$0] ?? start) })
        unusedSince = since.filter { start - $0.value < grace }
        return unused.subtracting(unusedSince.keys).sorted()
    }
}

extension KeyValueModel {
    /// For each key, the revisions at which no unanswered call can have written it.
    ///
    /// A read that saw a record also proves that its key was not written between the record's revision and the read's.
    /// And two records of one life of a key count, by their versions, the writes between them: if all of these are
    /// known by their answers, there was no other. Without this the search would choose an unanswered write here and
    /// find out only at the key's next read, many other choices later.
    struct Ledger: Sendable {
        private struct Observation {
            var modRevision: Int64
            var createRevision: Int64
            var version: Int64
            /// It was still there at this revision.
            var seenAt: Int64
        }
        private struct Span {
            var after: Int64
            var through: Int64
        }

        private var observations: [[Observation]]
        private var puts: [[Int64]]
        /// Disjoint and in order.
        private var closed: [[Span]]

        init(keys: Int) {
            observations = Array(repeating: [], count: keys)
            puts = Array(repeating: [], count: keys)
            closed = Array(repeating: [], count: keys)
        }

        func isClosed(_ key: Int, at revision: Int64) -> Bool {
            var low = 0
            var high = closed[key].count
            while low < high {
                let middle = (low + high) / 2
                if closed[key][middle].through < revision { low = middle + 1 } else { high = middle }
            }
            return low < closed[key].count && closed[key][low].after < revision
        }

        mutating func add(_ found: Found, seenAt revision: Int64) {
            observations[found.key].append(
                Observation(
                    modRevision: found.modRevision, createRevision: found.createRevision, version: found.version,
                    seenAt: max(revision, found.modRevision)))
        }

        /// The puts that an answer speaks of.
        mutating func addPuts(of call: Call, _ outcome: Outcome, at revision: Int64) {
            switch (call, outcome) {
            case (.put(let put), .put):
                puts[put.key].append(revision)
            case (.transaction(let transaction), .transaction(let succeeded, let outcomes)):
                for (call, outcome) in zip(succeeded ? transaction.success : transaction.failure, outcomes) {
                    addPuts(of: call, outcome, at: revision)
                }
            default: break
            }
        }

        /// To be called when all is added.
        mutating func close() {
            for key in observations.indices {
                puts[key].sort()
                let known = puts[key]
                var spans: [Span] = []
                var last: Observation?
                var counted = 0
                for observation in merged(observations[key]) {
                    if observation.seenAt > observation.modRevision {
                        spans.append(Span(after: observation.modRevision, through: observation.seenAt))
                    }
                    let before = counted
                    while counted < known.count, known[counted] <= observation.modRevision { counted += 1 }
                    if let last, last.createRevision == observation.createRevision,
                        observation.version - last.version == Int64(counted - before)
                    {
                        spans.append(Span(after: last.modRevision, through: observation.modRevision))
                    }
                    last = observation
                }
                closed[key] = disjoint(spans)
            }
        }

        /// Returns one observation for each mod revision, in order: the one that was seen last. It adds the write that
        /// created the key, which each record's create revision implies.
        private func merged(_ observations: [Observation]) -> [Observation] {
            var all = observations
            for observation in observations where observation.createRevision < observation.modRevision {
                var first = observation
                first.modRevision = observation.createRevision
                first.seenAt = observation.createRevision
                first.version = 1
                all.append(first)
            }
            all.sort { $0.modRevision != $1.modRevision ? $0.modRevision < $1.modRevision : $0.seenAt < $1.seenAt }
            var merged: [Observation] = []
            for observation in all {
                if merged.last?.modRevision == observation.modRevision { merged.removeLast() }
                merged.append(observation)
            }
            return merged
        }

        private func disjoint(_ spans: [Span]) -> [Span] {
            var disjoint: [Span] = []
            for span in spans.sorted(by: { $0.after < $1.after }) {
                if let last = disjoint.last, span.after <= last.through {
                    disjoint[disjoint.count - 1].through = max(last.through, span.through)
                } else {
                    disjoint.append(span)
                }
            }
            return disjoint
        }
    }
}

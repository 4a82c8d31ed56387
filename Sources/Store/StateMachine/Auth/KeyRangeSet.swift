/// The union of ranges of keys. It says in logarithmic time whether it covers a range without a gap.
struct KeyRangeSet: Sendable {
    private struct Span {
        var first: [UInt8]
        /// The first key past the span; nil if it has no end.
        var end: [UInt8]?
    }

    /// Sorted. No two spans overlap or touch, so a covered range is inside one span.
    private var spans: [Span] = []

    init(_ ranges: some Sequence<KeyRange>) {
        var unsorted: [Span] = []
        for range in ranges where !range.isEmpty {
            switch range.end {
            case .single: unsorted.append(Span(first: range.key, end: range.key + [0]))
            case .before(let end): unsorted.append(Span(first: range.key, end: end))
            case .unbounded: unsorted.append(Span(first: range.key, end: nil))
            }
        }
        for span in unsorted.sorted(by: { compareBytes($0.first, $1.first) < 0 }) {
            guard let last = spans.last else {
                spans.append(span)
                continue
            }
            guard let reached = last.end else { break }
            if compareBytes(span.first, reached) > 0 {
                spans.append(span)
            } else if span.end.map({ compareBytes($0, reached) > 0 }) ?? true {
                spans[spans.count - 1].end = span.end
            }
        }
    }

    /// A range that ends before it begins counts as its first key.
    func covers(_ range: KeyRange) -> Bool {
        guard let position = span(containing: range.key) else { return false }
        guard let reached = spans[position].end else { return true }
        switch range.end {
        case .single: return true
        case .before(let end): return compareBytes(end, reached) <= 0
        case .unbounded: return false
        }
    }

    func contains(_ key: [UInt8]) -> Bool { span(containing: key) != nil }

    /// Whether it contains both keys and all between them.
    func covers(from first: [UInt8], through last: [UInt8]) -> Bool {
        guard let position = span(containing: first) else { return false }
        return span(containing: last) == position
    }

    private func span(containing key: [UInt8]) -> Int? {
        let position = spans.partitionPoint { compareBytes($0.first, key) > 0 } - 1
        guard position >= 0 else { return nil }
        if let end = spans[position].end, compareBytes(key, end) >= 0 { return nil }
        return position
    }
}

extension Array {
    /// Returns the position of the first element that is past, or the end. Those that are not must all come first.
    @inline(__always)
    func partitionPoint(where isPast: (Element) -> Bool) -> Int {
        var low = 0
        var high = count
        while low < high {
            let middle = (low + high) / 2
            if isPast(self[middle]) { high = middle } else { low = middle + 1 }
        }
        return low
    }
}

/// The path of a route. `{name}` stands for one segment, and a last `{name*}` for all the rest.
struct PathPattern: Sendable {
    typealias Capture = (name: String, value: Substring)

    /// Where several patterns match, the earlier kind wins.
    enum Kind: Comparable { case literal, segment, rest }

    private let parts: [(kind: Kind, text: String)]

    init(_ path: String) {
        parts = Self.segments(of: path).map { segment in
            let kind: Kind = segment.hasSuffix("*}") ? .rest : segment.hasSuffix("}") ? .segment : .literal
            return (kind, segment.filter { !"{*}".contains($0) })
        }
    }

    /// Empty segments are kept: `DELETE /a/$EMPTY/b` must not reach `/a/b`.
    static func segments(of path: String) -> [Substring] {
        path.split(separator: "/", omittingEmptySubsequences: false)
    }

    var kinds: [Kind] { parts.map { $0.kind } }
    var names: [String] { parts.filter { $0.kind != .literal }.map { $0.text } }

    /// The words of the path, for the name of its operation.
    var words: [String] { parts.dropFirst().map { $0.kind == .literal ? $0.text : "by-" + $0.text } }

    /// It is equal for patterns that match the same paths.
    var shape: [String] { parts.map { $0.kind == .literal ? $0.text : "{\($0.kind)}" } }

    func match(_ segments: [Substring]) -> [Capture]? {
        guard parts.last?.kind == .rest ? segments.count >= parts.count : segments.count == parts.count else {
            return nil
        }
        var captures: [Capture] = []
        for (index, part) in parts.enumerated() {
            switch part.kind {
            case .literal: guard part.text == segments[index] else { return nil }
            case .segment:
                guard !segments[index].isEmpty else { return nil }
                captures.append((part.text, segments[index]))
            case .rest: captures.append((part.text, segments[index...].joined(separator: "/")[...]))
            }
        }
        return captures
    }
}

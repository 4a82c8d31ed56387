import LaunchModel

/// Asks for the content of an old revision, which the view does not keep.
public struct RevisionRead: Sendable, Hashable {
    var assembly: String
    var number: Int
    /// The mod revision of the specification for which the answer holds.
    var specification: Int64

    package init(assembly: String, number: Int, specification: Int64) {
        self.assembly = assembly
        self.number = number
        self.specification = specification
    }

    /// The key to read. Its value goes to ``ClusterView/supply(_:for:)``.
    public var key: String { Keys.revision(assembly, number) }
}

/// Says how an assembly's latest revisions came about, without their content.
package struct History: Sendable, Hashable {
    private struct Heading: Record { var revision: RevisionNote? }

    private static let notesKept = 16

    /// The notes in ascending order: the latest ones, and the last that may have changed how components run.
    package private(set) var notes: [RevisionNote] = []

    mutating func apply(_ change: ClusterView.Change, to number: Int) {
        notes.removeAll { $0.number == number }
        guard case .put(let json, _) = change, let note = try? Heading(json: json).revision, note.number == number
        else { return }
        notes.insert(note, at: notes.firstIndex { $0.number > number } ?? notes.count)
        if notes.count > Self.notesKept { notes.remove(at: notes.lastIndex(where: \.changesRuns) == 0 ? 1 : 0) }
    }
}

extension RevisionNote {
    /// Whether the revision may change more than counts and policies.
    package var changesRuns: Bool { cause != .scale && cause != .policy }
}

import LaunchModel

/// A key as the engine sees it. Its value may be unreadable, and a transaction must still compare its revisions.
public enum StoreEntry<Value: Record>: Sendable, Hashable {
    case readable(Stored<Value>)
    case unreadable(complaint: String, createRevision: Int64, modRevision: Int64)

    init(json: [UInt8], createRevision: Int64, modRevision: Int64) {
        do throws(RecordError) {
            self = .readable(try Stored(json: json, createRevision: createRevision, modRevision: modRevision))
        } catch {
            self = .unreadable(complaint: error.description, createRevision: createRevision, modRevision: modRevision)
        }
    }

    /// Wraps a value that was read already. ``rewritten(_:)`` keeps no unknown fields of it.
    package init(_ value: Value, createRevision: Int64 = 1, modRevision: Int64 = 1) {
        self = .readable(Stored(value: value, createRevision: createRevision, modRevision: modRevision))
    }

    public var value: Value? { if case .readable(let stored) = self { stored.value } else { nil } }

    /// Why there is no value.
    public var complaint: String? { if case .unreadable(let complaint, _, _) = self { complaint } else { nil } }

    public var createRevision: Int64 {
        switch self {
        case .readable(let stored): stored.createRevision
        case .unreadable(_, let revision, _): revision
        }
    }

    public var modRevision: Int64 {
        switch self {
        case .readable(let stored): stored.modRevision
        case .unreadable(_, _, let revision): revision
        }
    }

    /// Changes a readable value in memory only.
    mutating func modify(_ change: (inout Value) -> Void) {
        guard case .readable(var stored) = self else { return }
        change(&stored.value)
        self = .readable(stored)
    }

    /// Returns the bytes that replace this value by another, with the fields that only a newer release knows.
    public func rewritten(_ value: Value) -> [UInt8] {
        guard case .readable(let stored) = self, !stored.bytes.isEmpty else { return value.json }
        return value.json(keepingUnknownFieldsOf: stored.bytes)
    }
}

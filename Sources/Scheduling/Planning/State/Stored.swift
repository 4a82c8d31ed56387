import LaunchModel

/// A key from the store: its revisions, and its value or the reason why that cannot be read.
public struct Stored<Value: Record>: Sendable, Hashable {
    /// An instance has dictionaries of these with one entry and room for two, so a value in place would cost twice its size.
    private var box: Boxed<Value>?
    public var value: Value? {
        get { box?.wrappedValue }
        set { box = newValue.map(Boxed.init(wrappedValue:)) }
    }
    /// Why there is no value.
    public var complaint: String?
    public var createRevision: Int64
    public var modRevision: Int64
    private let json: [UInt8]?

    init(json: [UInt8], createRevision: Int64, modRevision: Int64) {
        self.json = json
        self.createRevision = createRevision
        self.modRevision = modRevision
        do { box = Boxed(wrappedValue: try Value(json: json)) } catch { complaint = error.description }
    }

    /// Wraps a value that was read already. ``rewritten(_:)`` keeps no unknown fields of it.
    package init(_ value: Value, createRevision: Int64 = 1, modRevision: Int64 = 1) {
        self.init(sharing: Boxed(wrappedValue: value), createRevision: createRevision, modRevision: modRevision)
    }

    /// The same for a value that keeps its place in memory.
    package init(sharing box: Boxed<Value>, createRevision: Int64, modRevision: Int64) {
        self.box = box
        self.createRevision = createRevision
        self.modRevision = modRevision
        json = nil
    }

    /// Returns the bytes that replace this value by another, with the fields that only a newer release knows.
    public func rewritten(_ value: Value) -> [UInt8] { value.json(keepingUnknownFieldsOf: json) }
}

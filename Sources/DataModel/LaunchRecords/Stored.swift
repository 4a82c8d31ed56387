/// A record with the revisions of its key.
public struct Stored<Value: Record>: Sendable, Hashable {
    /// The copies of an inventory, and the planner's views of it, share the value.
    @Boxed public var value: Value
    public var createRevision: Int64
    public var modRevision: Int64
    /// The value as it is stored, with the fields of newer releases. It is empty unless the record was made from its JSON.
    package var bytes: [UInt8] = []

    /// Wraps a value that was read already.
    package init(value: Value, createRevision: Int64, modRevision: Int64) {
        _value = Boxed(wrappedValue: value)
        self.createRevision = createRevision
        self.modRevision = modRevision
    }

    /// Decodes a key's value, and keeps its bytes.
    package init(json: [UInt8], createRevision: Int64, modRevision: Int64) throws(RecordError) {
        self.init(value: try Value(json: json), createRevision: createRevision, modRevision: modRevision)
        bytes = json
    }
}

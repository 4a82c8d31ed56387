/// The engine's note that a worker of a secure cluster has had an instance.
///
/// A worker writes its own records, so its report, volume or kept directory counts only for an instance that it has or
/// has had. The engine writes the note when it removes the assignment, and deletes it when no such record is left.
public struct FormerAssignment: Record {
    /// Names a note.
    public struct ID: Hashable, Sendable {
        public var node: String
        public var instance: InstanceID

        public init(_ instance: InstanceID, on node: String) {
            self.node = node
            self.instance = instance
        }

        /// Parses a key; nil for any other key.
        public init?(key: String) {
            guard case .formerAssignment(let node, let instance) = StoreKey(key) else { return nil }
            self.init(instance, on: node)
        }

        /// The key in the store.
        public var key: String { KeyKind.formerAssignment.key(node, "\(instance)") }
    }

    /// The token of the worker's last assignment of the instance.
    public var token: Int64

    public init(token: Int64) { self.token = token }
}

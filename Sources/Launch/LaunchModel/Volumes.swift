/// A volume that exists on a node, whether an instance uses it or not. It outlasts its assembly, so a later launch of
/// the same name finds it.
public struct VolumeRecord: Record {
    /// `INSTANCE:VOLUME`.
    public struct ID: Hashable, Sendable, Comparable, CustomStringConvertible {
        public var instance: InstanceID
        public var name: String

        public init(_ instance: InstanceID, name: String) {
            self.instance = instance
            self.name = name
        }

        /// Parses `INSTANCE:VOLUME`; nil for any other text.
        public init?(_ text: some StringProtocol) {
            let parts = text.split(separator: ":", omittingEmptySubsequences: false)
            guard parts.count == 2, let instance = InstanceID(parts[0]), Names.complaint(about: String(parts[1])) == nil
            else { return nil }
            self.init(instance, name: String(parts[1]))
        }

        public var description: String { "\(instance):\(name)" }

        public static func < (a: Self, b: Self) -> Bool { (a.instance, a.name) < (b.instance, b.name) }
    }

    /// When it was created.
    public var since: Timestamp
    /// The token of the last assignment that used it. The highest token among an instance's volumes marks its newest
    /// data.
    public var token: Int64
    /// Its disk use when it was last measured.
    public var bytes: Int64?
    /// The node's disk does not have it any more. Its instance does not start until it is back or a person deletes it.
    public var isMissing: Bool?

    public init(since: Timestamp, token: Int64, bytes: Int64? = nil) {
        self.since = since
        self.token = token
        self.bytes = bytes
    }
}

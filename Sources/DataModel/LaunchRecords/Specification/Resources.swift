/// The cores and memory that a node has or an instance needs.
public struct Resources: Record {
    /// Thousandths of a core.
    public var millicores: Int64
    public var memoryBytes: Int64

    public init(millicores: Int64 = 0, memoryBytes: Int64 = 0) {
        self.millicores = millicores
        self.memoryBytes = memoryBytes
    }
}

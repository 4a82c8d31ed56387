/// The figures of one run, or of a node. A metric that could not be measured is absent.
public struct Sample: Hashable, Sendable {
    /// Stands for the node itself where an instance's name is expected.
    public static let node = ""
    /// Other numbers are dropped, so that sums stay finite and each value fits an integer.
    public static let soundValues = -1e18...1e18

    /// The assignment's fencing token.
    public var token: Int64
    /// The start of the run, in milliseconds since 1970.
    public var startedAt: Int64
    /// The metrics' names. They are stored apart from the values, so that a run's samples can share them in memory.
    public let names: [String]
    public let values: [Double]

    public init(token: Int64 = 0, startedAt: Int64 = 0, names: [String], values: [Double]) {
        precondition(names.count == values.count, "each metric has one value")
        self.token = token
        self.startedAt = startedAt
        self.names = names
        self.values = values
    }

    /// Makes a sample of the metrics whose values are valid.
    public init(token: Int64 = 0, startedAt: Int64 = 0, _ metrics: [String: Double]) {
        let sound = metrics.filter { Self.soundValues ~= $0.value }.sorted { $0.key < $1.key }
        self.init(token: token, startedAt: startedAt, names: sound.map(\.key), values: sound.map(\.value))
    }

    public subscript(metric: String) -> Double? { names.firstIndex(of: metric).map { values[$0] } }

    /// The values by their names.
    public var metrics: [String: Double] { Dictionary(zip(names, values)) { first, _ in first } }
}

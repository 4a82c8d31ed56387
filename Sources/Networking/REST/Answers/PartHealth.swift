/// The state of a part that a server depends on.
public struct PartHealth: Codable, Sendable {
    /// `none` is for an optional part that the cluster does not have.
    public enum State: String, Codable, Sendable, CaseIterable { case ok, away, none }

    public var state: State
    /// A sentence that anyone may read, without a login.
    public var detail: String?

    public init(_ state: State, detail: String? = nil) {
        self.state = state
        self.detail = detail
    }
}

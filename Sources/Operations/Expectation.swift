/// The launch of an assembly that a caller means.
///
/// A gateway checks a person's rights on one launch. The name may be destroyed and launched by others before the change
/// is written, so each change checks this against the specification that its transaction compares.
public struct Expectation: Sendable {
    /// The assembly is another one, or has another revision. Nothing was written.
    public struct Unmet: Error, Sendable, CustomStringConvertible {
        public var description: String
    }

    let name: String
    private let launch: Int64?
    private let revision: Int?

    /// - Parameters:
    ///   - launch: nil if the name must be free.
    ///   - revision: nil for any.
    public init(_ name: String, launch: Int64?, revision: Int? = nil) {
        self.name = name
        self.launch = launch
        self.revision = revision
    }

    func check(launch found: Int64, revision number: Int?) throws(Unmet) {
        guard found == launch, revision == nil || revision == number else {
            throw Unmet(description: "\(name) was changed meanwhile; read it again, and then decide")
        }
    }
}

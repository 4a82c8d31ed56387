import REST

/// The request to run a workflow.
public struct WorkflowInputs: Codable, Sendable, Exemplified {
    public static let examples = [#"{"inputs": {"keep": "7"}}"#]

    /// Texts, with lists and maps written as JSON.
    public var inputs: [String: String]?

    public init(inputs: [String: String]) { self.inputs = inputs }
}

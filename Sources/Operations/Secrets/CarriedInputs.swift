import AssemblyFile
import LaunchModel

/// The inputs of an update: the ones given now, and the ones given earlier that the file still declares.
public struct CarriedInputs: Sendable {
    public private(set) var values: [String: String]
    /// A sentence for each earlier value that differs from the file's default.
    public private(set) var warnings: [String] = []

    /// - Parameter reset: inputs that return to the file's default.
    public init(
        given: [String: String], reset: [String], outline: AssemblyOutline, earlier: AssemblySpecification?
    ) throws(OperationError) {
        values = given
        for name in reset where outline.inputs[name] == nil || given[name] != nil {
            let reason = given[name] == nil ? "the file has no such input" : "--input gives it too"
            throw OperationError(.invalid, "--reset-input \(name): \(reason)")
        }
        let resetNames = Set(reset)
        for (name, value) in (earlier?.inputs ?? [:]).sorted(by: { $0.key < $1.key }) {
            guard given[name] == nil, !resetNames.contains(name), let standard = outline.inputs[name] else { continue }
            // The first release did not note which inputs were given, so any other value than the default counts.
            guard earlier?.givenInputs?.contains(name) ?? (value != standard) else { continue }
            values[name] = value
            if let standard, standard != value {
                warnings.append("input \(name) keeps its earlier value; --reset-input \(name) takes the file's default")
            }
        }
    }
}

import AssemblyFile
import LaunchModel

/// Checks an assembly file whose required inputs were not given, by putting likely values in their place.
///
/// The inputs of such a file have no types, so the kind of value that a field wants is found by trying.
enum PlaceholderInputs {
    typealias Outcome = Result<AssemblySpecification, AssemblyFileError>

    /// - Returns: with a failure, the input whose placeholder causes it; nil if the file itself is wrong.
    ///   After `trials` readings the search ends, and blames the input that it has come to.
    static func search(for missing: [String], trials: Int, reading read: ([String: String]) -> Outcome) -> (
        Outcome, blamed: String?
    ) {
        var trialsLeft = trials
        // The numbers differ, because two ports must.
        let choices = missing.enumerated().map { index, name in
            (name: name, values: ["\(index + 1)", "10s", "64MiB", "x\(index)", "/x\(index)", "50%", "100"])
        }
        var values = Dictionary(choices.map { ($0.name, $0.values[0]) }) { first, _ in first }
        var outcome = read(values)
        var failedFields: Set<String> = []
        search: while case .failure(let error) = outcome {
            failedFields.insert(error.field)
            for (name, candidates) in choices {
                var isBlamed = false
                var next: (value: String, outcome: Outcome)?
                for value in candidates {
                    guard trialsLeft > 0 else { return (outcome, name) }
                    trialsLeft -= 1
                    let trial = read(values.merging([name: value]) { $1 })
                    guard case .failure(let other) = trial else { return (trial, nil) }
                    // An error that changes its words with the value is about that value.
                    if other.field == error.field, other.text != error.text { isBlamed = true }
                    if next == nil, !failedFields.contains(other.field) { next = (value, trial) }
                }
                guard isBlamed else { continue }
                guard let next else { return (outcome, name) }
                (values[name], outcome) = (next.value, next.outcome)
                continue search
            }
            break
        }
        return (outcome, nil)
    }
}

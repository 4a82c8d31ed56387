import LaunchModel
import Operations
import SecretRedaction

/// A reading of a file with generated inputs, which is repeated when their values are known.
///
/// The excerpt replaces the disk, so the second reading packs nothing and sees the same files.
struct FirstReading: Sendable {
    let excerpt: Excerpt
    /// The given inputs.
    let inputs: [String: String]
    let settings: SettingValues
    let specification: AssemblySpecification

    /// Reads the file with further inputs. They do not count as given, and no error quotes them.
    func repeated(with values: [String: String]) throws -> AssemblySpecification {
        do {
            let all = inputs.merging(values) { _, value in value }
            var source = try SourceFile(excerpt)
            source.settings = settings
            var read = try source.load(name: specification.name, inputs: all).specification
            read.givenInputs = specification.givenInputs
            return read
        } catch let error as SourceError {
            let secrets = SecretInputs.values(of: [specification]).union(values.values)
            // Host names are quoted in lower case.
            let hiding = SecretFilter(secrets.union(secrets.map { $0.lowercased() }))
            let reason = hiding.hide(error.errors.first?.message ?? "")
            let names = values.keys.sorted().joined(separator: ", ")
            throw OperationError(.invalid, "with the stored or generated value of \(names): \(reason)")
        }
    }
}

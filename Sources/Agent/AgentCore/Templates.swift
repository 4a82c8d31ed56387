import LaunchModel

/// A value of `env` refers to a variable that its binding does not have.
package struct MissingVariable: Error, Hashable, CustomStringConvertible {
    var variable: String
    var reference: EnvironmentTemplate.Reference

    package var description: String {
        "env.\(variable): \(reference.source) has no \(reference.variable) for \(reference); "
            + "write that output to MEGAM_OUTPUTS before \(reference.source) is healthy, or correct the reference"
    }
}

extension ComponentSpecification {
    /// Returns the values of the variables that refer to bindings and secrets.
    ///
    /// - Parameter secrets: has the value of each of the component's secrets, by its variable.
    package func expandTemplates(bound: BoundVariables, secrets: [String: String]) throws(MissingVariable)
        -> [String: String]
    {
        var values: [String: String] = [:]
        for variable in templatedVariables ?? [] {
            let template = EnvironmentTemplate(environment[variable] ?? "")
            values[variable] = try template.expanded { reference throws(MissingVariable) in
                let value = binding(of: reference).map { bound[$0]?[reference.variable] } ?? secrets[reference.field]
                guard let value, !value.utf8.contains(0) else {
                    throw MissingVariable(variable: variable, reference: reference)
                }
                return template.bracketed(value, at: reference)
            }
        }
        return values
    }
}

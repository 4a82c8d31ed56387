import LaunchModel

extension LaunchStore {
    /// Gives a release its ``PlatformValues``, and returns a warning for each that it uses and lacks.
    func fillPlatformValues(
        in file: inout AssemblySpecification, commit: GitCommit?, previewKey: String?,
        after current: AssemblySpecification?
    ) async throws -> [String] {
        var values = PlatformValues()
        (values.commit, values.previewKey) = (commit, previewKey)
        let routed = try current.map { try file.keepingAddedRoutes(of: $0) } ?? file
        let all: [String]? = try await addresses(of: namingRoutes(of: routed, after: current))
        values.address = all?.first { $0.hasPrefix("http") }
        let empty = try file.fill(values, after: current)
        var warnings: [String] = []
        if empty.contains(PlatformValues.address) {
            warnings.append(
                "${\(PlatformValues.address)} is empty, because no service has a route; add `routes: [auto]`")
        }
        for name in empty.intersection([PlatformValues.commit, PlatformValues.branch]).sorted() {
            warnings.append("${\(name)} is empty, because these files come from no push; write ${\(name):-DEFAULT}")
        }
        return warnings
    }
}

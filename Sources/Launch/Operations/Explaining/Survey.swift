import LaunchModel

/// Sums up and explains many assemblies of one whole inventory. It does the work that they share only once.
public struct Survey: Sendable {
    private let layout: Layout
    private let census: AssemblySummary.Census

    public init(_ inventory: Inventory) {
        layout = Layout(inventory)
        census = AssemblySummary.Census(inventory)
    }

    /// Returns the assembly's row of `megam list`.
    public func summary(of assembly: Assembly) -> AssemblySummary { AssemblySummary(assembly, census) }

    /// Returns the findings of `megam why`, without trying any port.
    public func explanation(of assembly: Assembly) -> Explanation {
        Explanation(assembly, Diagnosis(assembly, layout).findings)
    }
}

extension AssemblySpecification {
    /// Whether the settings ask for a rehearsal of the step to `next`. The step that turns them on or off needs none.
    package func asksForRehearsal(of next: AssemblySpecification) -> Bool {
        settings?.rehearses == true && next.settings?.rehearses == true
    }

    /// Whether `next` has a component that is new or runs differently. A rehearsal of any other change would try nothing.
    package func runsDifferently(in next: AssemblySpecification) -> Bool {
        next.components.contains { new in component(new.name)?.runsLike(new) != true }
    }
}

import LaunchModel

/// Keeps a trial copy on the node of its mark, and gives its volumes their first content.
/// docs/contributing/decisions/trial-copies.md has the reasons.
extension AssemblyPlanning {
    var isCopy: Bool { TrialID(ofAssembly: name) != nil }

    /// Returns the seed for a new assignment of a copy, unless all of the instance's volumes exist.
    func seed(ofCopy instance: InstanceID, _ component: ComponentSpecification) -> VolumeSeed? {
        guard let seed = view.mark(asCopy: name)?.seeds?["\(instance)"] else { return nil }
        return component.volumeIDs(of: instance).contains { view.places(of: $0).isEmpty } ? seed : nil
    }
}

extension AssemblyView {
    /// Returns the mark if the engine has launched the assembly as the copy that its name says.
    package func mark(asCopy name: String) -> TrialMark? {
        guard let mark = ownership?.value?.trial, mark.id == TrialID(ofAssembly: name) else { return nil }
        return mark
    }

    /// Whether a component may still read an archive. A copy then has the data of all its original's clients.
    var mayReadArchive: Bool {
        let assigned = assignments.values.flatMap(\.values)
        return specification?.value?.components.contains(where: \.hasArchive) == true
            || assigned.contains { $0.value?.component.hasArchive != false }
    }
}

extension ForeignComponent {
    /// Returns the component to which this binding leads a client; nil if it leads nowhere.
    ///
    /// A copy binds only the copies of its own trial, and nothing else binds a copy.
    func resolved(for client: String) -> ForeignComponent? {
        if let trial = TrialID(ofAssembly: client) { return copied(in: trial) }
        return TrialID(ofAssembly: assembly) == nil ? self : nil
    }
}

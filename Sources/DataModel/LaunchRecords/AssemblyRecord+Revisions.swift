extension AssemblyRecord {
    /// The first release recorded no revisions. Its assemblies count as having run unless their state says otherwise.
    public var lastRevisionThatRan: Int? {
        settledRevision
            ?? (revision == nil && [.bootstrapped, .running, .stopping, .stopped].contains(state) ? 1 : nil)
    }
}

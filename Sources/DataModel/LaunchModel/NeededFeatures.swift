extension ComponentSpecification {
    /// The file's name of the first field that needs ``Feature/revisions``; nil if any agent can run the component.
    public var newerField: String? {
        let fields = [
            ("kind", kind != .process), ("health", health != nil), ("volumes", volumes != nil), ("files", files != nil),
            ("secrets", secrets != nil), ("ports", ports != nil), ("binds", binds != nil), ("names", hasNames == true),
            ("primary", primary != nil), ("offer", offer != nil),
        ]
        return fields.first { $0.1 }?.0
    }
}

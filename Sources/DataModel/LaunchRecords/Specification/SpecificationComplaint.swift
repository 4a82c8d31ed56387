/// An error in a specification, with its place given by the names of the file's fields.
public struct SpecificationComplaint: Error, Hashable, Sendable, CustomStringConvertible {
    /// The component, if it is about one.
    public var component: String?
    /// The field of the assembly or the component: `count`, `depends-on`, `requirements.cores`.
    public var field: String
    /// Says what is wrong and what to do.
    public var text: String

    public init(component: String? = nil, field: String, _ text: String) {
        self.component = component
        self.field = field
        self.text = text
    }

    public var description: String {
        (component.map { "components.\($0)." } ?? "") + field + ": " + text
    }
}

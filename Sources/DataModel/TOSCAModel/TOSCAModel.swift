/// # TOSCAModel: a service template after it has been read
///
/// The module `TOSCA` turns files into a ``Topology``. Nothing in it needs a type definition any more: inherited
/// properties and operations are merged, requirements have their targets, substitutes replace abstract nodes, and
/// functions are folded. Only the functions that need a running system remain, as ``Term``s that a node evaluates.
///
/// The module is pure and knows no YAML, so that programs on the nodes can link it.
public enum TOSCAModel {
    /// The longest text that `concat` and `join` may make.
    public static let maximumTextBytes = 1 << 20
}

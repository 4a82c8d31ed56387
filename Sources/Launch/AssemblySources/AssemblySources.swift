import Bundles
import LaunchModel

// # AssemblySources: from a path or an upload to a specification with its bundles
//
//   path ───── Disk ───────┐                ┌─ AssemblyFile, ComponentFiles ─┐   CheckResult
//                          ├─ SourceFile ───┤                                ├─▶ or
//   Upload ─── FileTree ───┘                └─ TemplateSource (TOSCA) ───────┘   LoadedAssembly
//
// megam names a path, and its file may use anything that the user can read. An upload comes from a stranger and is read
// inside a server. It sees only its own `FileTree` in memory, its work is bounded by an `Allowance`, and it is read on
// `ReadingThreads`. Scratch files have no name, so they vanish with their last reference.

/// An assembly that was read from its file and is not stored yet.
public struct LoadedAssembly: Sendable {
    public var specification: AssemblySpecification
    /// The agents must have these before the specification is stored.
    public var bundles: [PackedBundle] = []
    /// The sender of an ``Excerpt`` says that the agents have these already.
    public var sentAhead: Set<FileBundle> = []
    public var warnings: [String] = []
}

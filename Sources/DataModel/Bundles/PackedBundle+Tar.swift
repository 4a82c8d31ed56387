extension PackedBundle {
    /// Writes the tree into a scratch file as a tar archive, whose entries all have the same time.
    package func tar() throws -> OpenFile { try PackedContext(self).tar { _, _ in Tar.fixedTime } }
}

import Glibc

/// Why files cannot be packed, sent or unpacked.
public struct BundleError: Error, Hashable, Sendable, CustomStringConvertible {
    /// Says what happened, on what, and what to do.
    public var description: String

    public init(_ description: String) { self.description = description }

    /// The failure of a system call.
    public init(cannot action: String, _ subject: String, _ code: CInt = errno) {
        description = "cannot \(action) \(subject): \(String(cString: strerror(code)))"
    }

    static let damaged = BundleError("the packed files are damaged, or were packed by a newer megam")
}

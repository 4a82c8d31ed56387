import Foundation

/// The oldest release whose gateway can open the database of accounts.
///
/// Packages state the formats that they write from their start. This record covers a format that an admin raises later.
package struct OldestRelease: Record {
    /// Such as `0.5`.
    package var release: String

    package init(_ release: String) { self.release = release }

    /// Whether a package's version is of this release or a later one.
    package func admits(_ version: String) -> Bool { version.compare(release, options: .numeric) != .orderedAscending }
}

/// A REST API as a table of routes, without sockets.
///
/// A ``Route`` states its method, path, access, parameters and the types of its body and answer. A ``RouteTable`` uses
/// this both to answer calls and to write the OpenAPI document, so the two cannot differ. Schemas are traced from the
/// types' `init(from:)`.
///
///     find the route → authenticate → check access → read parameters → read and check the body → audit → handler
///
/// A handler sees only valid input from a caller with the stated access. Every failure is a ``Problem``. The module
/// RESTServer puts a table on the network.
import Foundation

/// Encodes as `megam -o json` does. The keys are sorted, so equal values have equal ETags.
func encodeJSON(_ value: some Encodable) throws -> [UInt8] {
    let encoder = JSONEncoder()
    encoder.outputFormatting = [.sortedKeys, .withoutEscapingSlashes]
    return Array(try encoder.encode(value))
}

/// A mistake in the declaration of routes. It shows when the table is made.
public struct DeclarationError: Error, CustomStringConvertible {
    public let description: String
}

extension StringProtocol {
    /// Splits the value of a header into its items, without the spaces around them.
    func items(separatedBy separator: Character) -> [String] {
        split(separator: separator).map { $0.trimmingCharacters(in: .whitespaces) }
    }
}

import Foundation
import LaunchRecords

/// Encodes the body of a request.
func jsonBody(of object: [String: Any]) -> [UInt8] {
    Array((try? JSONSerialization.data(withJSONObject: object, options: .withoutEscapingSlashes)) ?? Data())
}

// Clouds differ in which fields they send, so a missing or mistyped part of an answer reads as nil.
extension JSONTree {
    init(parsing bytes: [UInt8]) { self = (try? JSONTree(json: bytes)) ?? .null }

    subscript(name: String) -> JSONTree { if case .object(let fields) = self { fields[name] ?? .null } else { .null } }

    var text: String? { if case .text(let text) = self { text } else { nil } }
    var flag: Bool? { if case .truth(let flag) = self { flag } else { nil } }
    var list: [JSONTree]? { if case .array(let items) = self { items } else { nil } }
    var items: [JSONTree] { list ?? [] }
    var id: String { self["id"].text ?? "" }
    var name: String { self["name"].text ?? "" }

    var integer: Int64? {
        switch self {
        case .whole(let whole): whole
        case .number(let number): Int64(exactly: number.rounded(.towardZero))
        default: nil
        }
    }

    /// The members of an object, in the order of their names.
    var fields: [(name: String, value: JSONTree)] {
        guard case .object(let fields) = self else { return [] }
        return fields.sorted { $0.key < $1.key }.map { ($0.key, $0.value) }
    }
}

import Foundation
import LaunchRecords
import Refusals

/// A type that states its schema, because tracing its `init(from:)` fails or tells too little.
public protocol CustomSchema: Decodable {
    static var schema: JSONSchema { get }
    /// Any valid value. The tracer needs it to get past a field of this type.
    static var placeholder: Self { get }
}

extension Timestamp: CustomSchema {
    public static var schema: JSONSchema { .string(format: "date-time") }
    public static var placeholder: Self { Timestamp(milliseconds: 0) }
}

extension InstanceID: CustomSchema {
    public static var schema: JSONSchema { .string() }
    public static var placeholder: Self { InstanceID(assembly: "shop", component: "web", index: 0) }
}

extension TrialID: CustomSchema {
    public static var schema: JSONSchema { .string() }
    public static var placeholder: Self { TrialID(bits: 1) }
}

extension JSONTree: CustomSchema {
    package static var schema: JSONSchema { .any }
    package static var placeholder: Self { .null }
}

/// The schema admits any string, so that a generated client reads the codes of later releases.
extension RefusalCause.Code: CustomSchema {
    public static var schema: JSONSchema { .anyOf([.choice(allCases.map(\.rawValue)), .string()]) }
    public static var placeholder: Self { .other }
}

extension RefusalCause.Subject: CustomSchema {
    public static var schema: JSONSchema { .anyOf([.choice(allCases.map(\.rawValue)), .string()]) }
    public static var placeholder: Self { .other }
}

/// Like ``CustomSchema``, but internal, so that the standard library's types get no public members from this module.
protocol StandardSchema {
    static var traced: SchemaTracer.Traced { get }
}

extension String: StandardSchema {
    static var traced: SchemaTracer.Traced { (.string(), "") }
}

extension Bool: StandardSchema {
    static var traced: SchemaTracer.Traced { (.boolean, false) }
}

extension Data: StandardSchema {
    static var traced: SchemaTracer.Traced { (.string(format: "byte"), Data()) }
}

extension Optional: StandardSchema where Wrapped: Decodable {
    static var traced: SchemaTracer.Traced { (.anyOf([.of(Wrapped.self), .null]), Self.none as Any) }
}

extension Array: StandardSchema where Element: Decodable {
    static var traced: SchemaTracer.Traced { (.array(.of(Element.self)), Self()) }
}

extension Set: StandardSchema where Element: Decodable {
    static var traced: SchemaTracer.Traced { (.array(.of(Element.self)), Self()) }
}

extension Dictionary: StandardSchema where Key: CodingKeyRepresentable, Value: Decodable {
    static var traced: SchemaTracer.Traced { (.map(.of(Value.self)), Self()) }
}

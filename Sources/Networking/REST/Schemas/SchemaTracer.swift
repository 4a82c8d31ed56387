/// A decoder without data. It finds the schema of a type by noting what the type's `init(from:)` asks for.
///
/// Optional fields get nil and collections stay empty, so the tracing of a recursive type ends.
final class SchemaTracer: Decoder, SingleValueDecodingContainer {
    typealias Traced = (schema: JSONSchema, placeholder: Any)

    let codingPath: [any CodingKey] = []
    let userInfo: [CodingUserInfoKey: Any] = [:]
    private var singleValue: JSONSchema?
    private var fields: [String: JSONSchema] = [:]
    private var required: Set<String> = []

    private struct Untraceable: Error {}

    static func trace(_ type: Any.Type) throws -> Traced {
        if let type = type as? any CustomSchema.Type { return (type.schema, type.placeholder) }
        if let type = type as? any StandardSchema.Type { return type.traced }
        if let type = type as? any FixedWidthInteger.Type { return integer(type) }
        if let type = type as? any BinaryFloatingPoint.Type { return (.number, type.zero) }
        if let type = type as? any (CaseIterable & RawRepresentable).Type, let traced = choice(type) { return traced }
        do {
            guard let type = type as? any Decodable.Type else { throw Untraceable() }
            let tracer = SchemaTracer()
            let value = try type.init(from: tracer)
            return (tracer.singleValue ?? .object(tracer.fields, required: tracer.required.sorted()), value)
        } catch  where !(error is DeclarationError) {
            throw DeclarationError(
                description: "\(String(reflecting: type)) has no schema; make it CaseIterable or a CustomSchema")
        }
    }

    private static func integer<T: FixedWidthInteger>(_ type: T.Type) -> Traced {
        (.integer(T.bitWidth < Int.bitWidth ? Int(T.min)...Int(T.max) : nil), T.zero)
    }

    private static func choice<T: CaseIterable & RawRepresentable>(_ type: T.Type) -> Traced? {
        let words = T.allCases.compactMap { $0.rawValue as? String }
        guard let first = T.allCases.first, !words.isEmpty else { return nil }
        return (.choice(words), first)
    }

    private static func placeholder<T>() throws -> T {
        guard let value = try trace(T.self).placeholder as? T else { throw Untraceable() }
        return value
    }

    func container<Key>(keyedBy type: Key.Type) -> KeyedDecodingContainer<Key> { .init(Fields(tracer: self)) }
    func unkeyedContainer() throws -> any UnkeyedDecodingContainer { throw Untraceable() }
    func singleValueContainer() -> any SingleValueDecodingContainer { self }
    func decodeNil() -> Bool { false }

    func decode<T: Decodable>(_ type: T.Type) throws -> T {
        singleValue = .of(type)
        return try Self.placeholder()
    }

    private struct Fields<Key: CodingKey>: KeyedDecodingContainerProtocol {
        let tracer: SchemaTracer
        let codingPath: [any CodingKey] = []
        let allKeys: [Key] = []

        /// `decodeIfPresent` asks this first, for the types that it has overloads for. So such a field is optional.
        func contains(_ key: Key) -> Bool {
            if tracer.fields[key.stringValue] == nil { tracer.fields[key.stringValue] = .any }
            return true
        }

        func decodeNil(forKey key: Key) -> Bool { false }

        func decode<T: Decodable>(_ type: T.Type, forKey key: Key) throws -> T {
            if tracer.fields.updateValue(.of(type), forKey: key.stringValue) == nil {
                tracer.required.insert(key.stringValue)
            }
            return try SchemaTracer.placeholder()
        }

        func decodeIfPresent<T: Decodable>(_ type: T.Type, forKey key: Key) throws -> T? {
            tracer.fields[key.stringValue] = .of(type)
            return nil
        }

        func nestedContainer<Nested>(keyedBy: Nested.Type, forKey: Key) throws -> KeyedDecodingContainer<Nested> {
            throw Untraceable()
        }
        func nestedUnkeyedContainer(forKey: Key) throws -> any UnkeyedDecodingContainer { throw Untraceable() }
        func superDecoder() throws -> any Decoder { throw Untraceable() }
        func superDecoder(forKey: Key) throws -> any Decoder { throw Untraceable() }
    }
}

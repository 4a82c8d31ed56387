/// An answer whose JSON and ETag are made once, to be given to many callers. It has the schema of `Value`.
public struct Encoded<Value: Codable & Sendable>: Codable, Sendable, EncodedAnswer {
    public let value: Value
    /// The value as JSON.
    public let bytes: [UInt8]
    let digest: String

    public init(_ value: Value) throws {
        self.value = value
        bytes = try encodeJSON(value)
        digest = EntityTag.digest(of: bytes)
    }

    public init(from decoder: any Decoder) throws { try self.init(decoder.singleValueContainer().decode(Value.self)) }

    public func encode(to encoder: any Encoder) throws { try value.encode(to: encoder) }
}

protocol EncodedAnswer {
    var bytes: [UInt8] { get }
    var digest: String { get }
}

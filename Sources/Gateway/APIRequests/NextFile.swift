import AssemblySources
import REST

/// An upload that may be the next revision of an assembly. In JSON, its own fields stand beside those of the upload.
public struct NextFile: Codable, Sendable, Exemplified {
    public static var examples: [String] { Upload.examples }

    public var upload: Upload
    /// The inputs that return to the file's default.
    public var resetInputs: [String]?
    /// The text is an edit of the kept file. If nil, only the unchanged text counts as one.
    public var edited: Bool?

    private enum CodingKeys: CodingKey { case resetInputs, edited }

    public init(_ upload: Upload, resetInputs: [String]?) {
        self.upload = upload
        self.resetInputs = resetInputs
    }

    public init(from decoder: any Decoder) throws {
        let fields = try decoder.container(keyedBy: CodingKeys.self)
        resetInputs = try fields.decodeIfPresent([String].self, forKey: .resetInputs)
        edited = try fields.decodeIfPresent(Bool.self, forKey: .edited)
        upload = try Upload(from: decoder)
    }

    public func encode(to encoder: any Encoder) throws {
        try upload.encode(to: encoder)
        var fields = encoder.container(keyedBy: CodingKeys.self)
        try fields.encodeIfPresent(resetInputs, forKey: .resetInputs)
        try fields.encodeIfPresent(edited, forKey: .edited)
    }
}

extension Upload: Exemplified {
    public static var examples: [String] { [#"{"text": "name: shop\ncomponents:\n  web:\n    command: sleep 600\n"}"#] }
}

extension InputValue: CustomSchema {
    package static var schema: JSONSchema { .anyOf([.string(), .number, .boolean]) }
    package static var placeholder: Self { Self() }
}

/// The parts of a file that can be read before its inputs are known. An update needs them to find the earlier inputs.
public struct AssemblyOutline: Sendable {
    public var name: String?
    /// The declared inputs, each with its default if it has one.
    public var inputs: [String: String?]
    /// The inputs that the file declares secret or not secret.
    public var declaredSecrets: [String: Bool] = [:]
    /// The inputs' descriptions, where the file has any.
    public var descriptions: [String: String] = [:]

    public init(name: String?, inputs: [String: String?]) {
        self.name = name
        self.inputs = inputs
    }
}

extension AssemblyFile {
    /// Reads a file's name and inputs, and checks nothing else.
    public static func outline(_ bytes: [UInt8], file: String) throws(AssemblyFileError) -> AssemblyOutline {
        let root = try YAMLDocument.compose(bytes, file: file)
        let reader = FileReader(file: file)
        var outline = AssemblyOutline(name: nil, inputs: [:])
        for (key, field) in try reader.entries(of: Field(path: "", mark: root.mark, node: root)) where !field.isNull {
            if key == "name" { outline.name = try reader.literalText(field) }
            guard key == "inputs" else { continue }
            for (name, value) in try reader.entries(of: field) {
                let declaration = try reader.declaration(ofInput: name, value)
                outline.inputs.updateValue(declaration.defaultValue, forKey: name)
                outline.declaredSecrets[name] = declaration.isSecret
                outline.descriptions[name] = declaration.description
            }
        }
        return outline
    }
}

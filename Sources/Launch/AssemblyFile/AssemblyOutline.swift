/// The parts of a file that can be read before its inputs are known. An update needs them to find the earlier inputs.
public struct AssemblyOutline: Sendable {
    public var name: String?
    /// The declared inputs, each with its default if it has one.
    public var inputs: [String: String?]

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
                outline.inputs.updateValue(try value.isNull ? nil : reader.literalText(value), forKey: name)
            }
        }
        return outline
    }
}

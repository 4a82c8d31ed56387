import AssemblySources
import Foundation
import LaunchModel
import REST

/// An assembly file, template or archive that an organisation keeps ready to launch.
public struct CatalogueEntry: Codable, Sendable {
    public var organisation: String
    public var name: String
    public var description: String
    public var format: String
    public var fileName: String?
    public var bytes: Int
    public var inputs: [CheckResult.Input]
    public var by: String
    public var updatedAt: Timestamp
    /// It comes with the gateway, and every organisation has it; nil for false.
    public var isShipped: Bool?
    /// The content, in the form that a launch takes. Lists leave it out.
    public var file: Upload?

    public init(
        organisation: String, name: String, description: String, format: String, fileName: String? = nil, bytes: Int,
        inputs: [CheckResult.Input], by: String, updatedAt: Timestamp, file: Upload? = nil
    ) {
        self.organisation = organisation
        self.name = name
        self.description = description
        self.format = format
        self.fileName = fileName
        self.bytes = bytes
        self.inputs = inputs
        self.by = by
        self.updatedAt = updatedAt
        self.file = file
    }
}

/// The request to put a file into the catalogue.
public struct NewCatalogueEntry: Codable, Sendable, Exemplified {
    public static let examples = [#"{"text": "name: shop\ncomponents:\n  web:\n    command: sleep 600\n"}"#]

    public var text: String?
    public var base64: String?
    public var fileName: String?
    public var entry: String?
    public var name: String?
    public var organisation: String?
    public var description: String?
    public var replace: Bool?

    public init(
        text: String? = nil, base64: String? = nil, fileName: String? = nil, entry: String? = nil, name: String? = nil,
        organisation: String? = nil, description: String? = nil, replace: Bool? = nil
    ) {
        self.text = text
        self.base64 = base64
        self.fileName = fileName
        self.entry = entry
        self.name = name
        self.organisation = organisation
        self.description = description
        self.replace = replace
    }
}

extension NewCatalogueEntry {
    /// The largest file that the catalogue takes.
    public static let maximumBytes = 16 << 20

    /// Reads a file or an archive for a command.
    public init(path: String, entry: String?, name: String?, organisation: String?, description: String?, replace: Bool)
        throws
    {
        if !path.isEmpty, access(path + "/", F_OK) == 0 {
            throw SourceError(file: path, "\(path) is a folder; pack it first: tar -czf NAME.tar.gz -C \(path) .")
        }
        let upload = Upload(bytes: try SourceFile.contents(of: path, limit: Self.maximumBytes))
        let fileName = path == "-" ? nil : path.split(separator: "/").last.map(String.init)
        self.init(
            base64: upload.base64, fileName: fileName, entry: entry, name: name, organisation: organisation,
            description: description, replace: replace)
    }
}

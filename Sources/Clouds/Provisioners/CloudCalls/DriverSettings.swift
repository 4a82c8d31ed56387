import CloudModel
import Foundation
import TextParsing

/// A cloud's settings, with errors that name the setting. An empty value counts as none.
package struct DriverSettings: Sendable {
    /// The settings that every driver of a web API has.
    package static let common = [
        CloudSetting("allow-from", "the IPv4 ranges that reach SSH and the page, with commas; 0.0.0.0/0 by default"),
        CloudSetting("routes-from", "the IPv4 ranges that reach the ingress nodes, with commas; 0.0.0.0/0 by default"),
        CloudSetting("ca-certificates", "the PEM file, or text, of the authorities that sign the API's certificate"),
        CloudSetting("allow-http", "true lets credentials go unencrypted to an http address on another machine"),
    ]

    package private(set) var values: [String: String]

    package init(_ values: [String: String]) { self.values = values.filter { !$0.value.isEmpty } }

    package subscript(name: String) -> String? {
        get { values[name] }
        set { values[name] = newValue?.isEmpty == true ? nil : newValue }
    }

    /// Sets a value unless there is one.
    package mutating func complete(_ name: String, with value: String?) { self[name] = self[name] ?? value }

    package func list(_ name: String) -> [String] {
        let items = (self[name] ?? "").split(separator: ",").map { $0.trimmingCharacters(in: .whitespaces) }
        return items.filter { !$0.isEmpty }
    }

    package func flag(_ name: String) throws(CloudError) -> Bool? {
        switch self[name]?.lowercased() {
        case nil: nil
        case "true", "yes", "on", "1": true
        case "false", "no", "off", "0": false
        default: throw CloudError(.setting, name, detail: "it must be true or false")
        }
    }

    /// Divides the values into those that anybody may read and the credentials.
    package func divided(by known: [CloudSetting]) -> (settings: [String: String], credentials: CloudCredentials) {
        let secrets = Set(known.filter(\.isSecret).map(\.name))
        return (
            values.filter { !secrets.contains($0.key) }, CloudCredentials(values.filter { secrets.contains($0.key) })
        )
    }

    /// Replaces the path in `ca-certificates` by the file's certificates, since the engine runs on another machine.
    /// Anything else in the file, such as a private key, is left out.
    package mutating func embedCertificates(home: String?) throws(CloudError) {
        let (name, begin, end) = ("ca-certificates", "-----BEGIN CERTIFICATE-----", "-----END CERTIFICATE-----")
        guard let value = self[name] else { return }
        let text = value.contains("-----") ? value : try Self.text(ofFile: value, home: home, setting: name)
        guard let text else { throw CloudError(.setting, name, detail: "there is no file \(value)") }
        let blocks = text.components(separatedBy: begin).dropFirst().compactMap { rest in
            rest.range(of: end).map { begin + rest[..<$0.upperBound] + "\n" }
        }
        guard !blocks.isEmpty else { throw CloudError(.setting, name, detail: "it holds no certificate in PEM") }
        self[name] = blocks.joined()
    }

    /// Returns the text of a person's file, or nil if there is no such file.
    package static func text(ofFile path: String, home: String?, setting: String) throws(CloudError) -> String? {
        let path = path.hasPrefix("~/") ? (home ?? "~") + path.dropFirst() : path
        func failure(_ detail: String) -> CloudError {
            CloudError(.setting, setting, detail: "\(path): \(detail)", advice: "correct that file")
        }
        guard FileManager.default.fileExists(atPath: path) else { return nil }
        guard let file = FileHandle(forReadingAtPath: path) else { throw failure("it cannot be opened") }
        let limit = 1 << 20
        let bytes: [UInt8]
        do { bytes = Array(try file.read(upToCount: limit + 1) ?? Data()) } catch { throw failure("it cannot be read") }
        guard bytes.count <= limit else { throw failure("it is larger than 1 MiB") }
        do { return try TextFile.decode(bytes) } catch { throw failure(error.description) }
    }
}

extension String {
    /// Returns a cloud's message without the secrets that it may quote from the request.
    package func hiding(_ secrets: [String?]) -> String {
        secrets.reduce(self) { text, secret in secret.map { text.replacingOccurrences(of: $0, with: "…") } ?? text }
    }
}

extension Int64 {
    /// This number of bytes in whole GiB, rounded up.
    package var wholeGibibytes: Int { self <= 0 ? 0 : Int((self - 1) >> 30) + 1 }
}

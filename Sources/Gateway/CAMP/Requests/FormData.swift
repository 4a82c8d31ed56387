import Foundation
import REST

/// Reads `multipart/form-data` (RFC 7578).
enum FormData {
    private static let maximumParts = 16
    private static let maximumHeaderBytes = 8 << 10

    /// Returns the content of each part by its name.
    static func fields(of body: [UInt8], contentType: String) throws -> [String: [UInt8]] {
        guard let boundary = parameter("boundary", in: contentType[...]), (1...70).contains(boundary.utf8.count) else {
            throw Problem.invalid("Content-Type", "multipart/form-data needs a boundary of 1 to 70 characters")
        }
        let broken = Problem.invalid(
            "body", "is no whole form of at most \(maximumParts) named parts; send it as curl -F does")
        let delimiter = Array("\r\n--\(boundary)".utf8)
        // The first delimiter needs no line end before it.
        guard var rest = cut(body[...], at: Array(delimiter.dropFirst(2)))?.after else { throw broken }
        var fields: [String: [UInt8]] = [:]
        while !rest.starts(with: "--".utf8) {
            guard fields.count < maximumParts, let (part, after) = cut(rest, at: delimiter),
                let (head, content) = cut(part, at: Array("\r\n\r\n".utf8)), head.count <= maximumHeaderBytes
            else { throw broken }
            let lines = String(decoding: head, as: UTF8.self).split(whereSeparator: \.isNewline)
            guard let line = lines.first(where: { $0.lowercased().hasPrefix("content-disposition:") }),
                let name = parameter("name", in: line)
            else { throw broken }
            guard fields.updateValue(Array(content), forKey: name) == nil else {
                throw Problem.invalid(name, "is given twice")
            }
            rest = after
        }
        return fields
    }

    private static func parameter(_ name: String, in header: Substring) -> String? {
        let parts = header.split(separator: ";").map { $0.trimmingCharacters(in: .whitespaces) }
        return parts.first { $0.lowercased().hasPrefix("\(name)=") }.map {
            String($0.dropFirst(name.count + 1).filter { $0 != "\"" })
        }
    }

    private static func cut(_ bytes: ArraySlice<UInt8>, at mark: [UInt8]) -> (
        before: ArraySlice<UInt8>, after: ArraySlice<UInt8>
    )? {
        let first = mark.first
        guard let start = bytes.indices.first(where: { bytes[$0] == first && bytes[$0...].starts(with: mark) }) else {
            return nil
        }
        return (bytes[..<start], bytes[start...].dropFirst(mark.count))
    }
}

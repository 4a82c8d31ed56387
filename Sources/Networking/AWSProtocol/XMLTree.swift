/// An element of the XML that EC2 and S3 answer. Attributes are skipped, and a document type is refused, so no entity expands.
/// docs/contributing/decisions/clouds.md says why this is not libxml2.
package struct XMLTree: Equatable, Sendable {
    package var name: String
    package var text = ""
    package var children: [XMLTree] = []

    package init(name: String, text: String = "", children: [XMLTree] = []) {
        self.name = name
        self.text = text
        self.children = children
    }

    /// Returns the text of the element at this path, unless it is missing or empty.
    package subscript(path: String...) -> String? { element(at: path).flatMap { $0.text.isEmpty ? nil : $0.text } }

    /// Returns the members of the list at this path.
    package func items(_ path: String...) -> [XMLTree] { element(at: path)?.children ?? [] }

    package func element(at path: [String]) -> XMLTree? {
        path.reduce(self as XMLTree?) { element, name in element?.children.first { $0.name == name } }
    }

    /// Returns the root, or nil for a document that is broken or incomplete. It takes linear time.
    package static func parse(_ bytes: [UInt8]) -> XMLTree? {
        var reader = Reader(rest: bytes[...])
        return reader.document()
    }

    private struct Reader {
        private static let deepest = 32
        var rest: ArraySlice<UInt8>

        mutating func document() -> XMLTree? {
            _ = skip("\u{feff}")
            // The first element stands for the document.
            var open = [XMLTree(name: "")]
            while !rest.isEmpty, open.count <= Self.deepest {
                var text: String? = ""
                var closes = false
                if rest.first != UInt8(ascii: "<") {
                    text = characters()
                } else if skip("<?") {
                    guard take(upTo: "?>") != nil else { return nil }
                } else if skip("<!--") {
                    guard take(upTo: "-->") != nil else { return nil }
                } else if skip("<![CDATA[") {
                    text = take(upTo: "]]>")
                } else if skip("</") {
                    guard open.count > 1, name() == open.last?.name, skip(">") else { return nil }
                    closes = true
                } else {
                    guard skip("<"), let name = name(), skipAttributes() else { return nil }
                    open.append(XMLTree(name: name))
                    closes = skip("/>")
                    guard closes || skip(">") else { return nil }
                }
                guard let text else { return nil }
                open[open.count - 1].text += text
                if closes, let element = open.popLast() { open[open.count - 1].children.append(element) }
            }
            guard open.count == 1, open[0].children.count == 1, open[0].text.utf8.allSatisfy(Self.isSpace) else {
                return nil
            }
            return open[0].children[0]
        }

        /// Reads plain characters or one reference.
        private mutating func characters() -> String? {
            guard skip("&") else { return take { $0 != UInt8(ascii: "<") && $0 != UInt8(ascii: "&") } }
            guard let name = take(upTo: ";") else { return nil }
            guard name.hasPrefix("#") else {
                return ["lt": "<", "gt": ">", "amp": "&", "quot": "\"", "apos": "'"][name]
            }
            let number = name.hasPrefix("#x") ? UInt32(name.dropFirst(2), radix: 16) : UInt32(name.dropFirst())
            return number.flatMap { Unicode.Scalar($0) }.map { String($0) }
        }

        /// Reads a name and the spaces after it.
        private mutating func name() -> String? {
            let name = take { byte in
                switch Unicode.Scalar(byte) {
                case "a"..."z", "A"..."Z", "0"..."9", "-", ".", "_", ":": true
                default: false
                }
            }
            _ = take(while: Self.isSpace)
            return name.isEmpty ? nil : name
        }

        private mutating func skipAttributes() -> Bool {
            while name() != nil {
                guard skip("=") else { return false }
                _ = take(while: Self.isSpace)
                let quote = rest.first == UInt8(ascii: "'") ? "'" : "\""
                guard skip(quote), take(upTo: quote) != nil else { return false }
                _ = take(while: Self.isSpace)
            }
            return true
        }

        private mutating func skip(_ text: String) -> Bool {
            guard rest.starts(with: text.utf8) else { return false }
            rest = rest.dropFirst(text.utf8.count)
            return true
        }

        private mutating func take(while belongs: (UInt8) -> Bool) -> String {
            let taken = rest.prefix(while: belongs)
            rest = rest[taken.endIndex...]
            return String(decoding: taken, as: UTF8.self)
        }

        /// Also skips `end`.
        private mutating func take(upTo end: String) -> String? {
            guard let index = rest.indices.first(where: { rest[$0...].starts(with: end.utf8) }) else { return nil }
            defer { rest = rest[index...].dropFirst(end.utf8.count) }
            return String(decoding: rest[..<index], as: UTF8.self)
        }

        private static func isSpace(_ byte: UInt8) -> Bool { byte == 32 || byte == 10 || byte == 13 || byte == 9 }
    }
}

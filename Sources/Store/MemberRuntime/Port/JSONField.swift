/// Reads one field of a JSON object in a single pass. It runs on an event loop, where a decoder would cost too much.
enum JSONField {
    /// Returns the string value of the outermost object's field, with its escapes as they are written.
    /// Returns nil if the field is missing or is not a string. Fields of nested values never match.
    static func string(_ name: [UInt8], in json: [UInt8]) -> ArraySlice<UInt8>? {
        var depth = 0
        var lastString: ArraySlice<UInt8>?
        var isAtValue = false
        var index = 0
        while index < json.count {
            switch json[index] {
            case UInt8(ascii: "\""):
                guard let end = closingQuote(after: index, in: json) else { return nil }
                lastString = json[index + 1..<end]
                if isAtValue { return lastString }
                index = end
            case UInt8(ascii: " "), UInt8(ascii: "\t"), UInt8(ascii: "\n"), UInt8(ascii: "\r"): break
            case _ where isAtValue: return nil
            case UInt8(ascii: ":"): isAtValue = depth == 1 && lastString.take()?.elementsEqual(name) == true
            case UInt8(ascii: "{"), UInt8(ascii: "["): depth += 1
            case UInt8(ascii: "}"), UInt8(ascii: "]"): depth -= 1
            default: break
            }
            index += 1
        }
        return nil
    }

    private static func closingQuote(after opening: Int, in json: [UInt8]) -> Int? {
        var index = opening + 1
        while index < json.count {
            if json[index] == UInt8(ascii: "\"") { return index }
            index += json[index] == UInt8(ascii: "\\") ? 2 : 1
        }
        return nil
    }
}

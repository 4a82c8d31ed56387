/// Base64 in lines, as Ruby's `encode64`, Perl's `encode_base64` and Python's `encodebytes` make it.
enum Base64Lines {
    /// The JSON without the line ends in its strings of Base64; nil if there are none.
    static func joined(in json: [UInt8]) -> [UInt8]? {
        var result: [UInt8] = []
        result.reserveCapacity(json.count)
        var hasChanged = false
        var index = 0
        while index < json.count {
            guard json[index] == UInt8(ascii: "\"") else {
                result.append(json[index])
                index += 1
                continue
            }
            let end = end(ofString: index, in: json)
            let string = json[index..<end]
            if let plain = joined(string) {
                result += plain
                hasChanged = true
            } else {
                result += string
            }
            index = end
        }
        return hasChanged ? result : nil
    }

    /// Returns the index after the string's closing quote, or the end of the text if there is none.
    private static func end(ofString start: Int, in json: [UInt8]) -> Int {
        var index = start + 1
        while index < json.count, json[index] != UInt8(ascii: "\"") {
            index += json[index] == UInt8(ascii: "\\") ? 2 : 1
        }
        return min(index + 1, json.count)
    }

    /// Removes the line ends from a string. Returns nil if it has none or is not Base64.
    private static func joined(_ string: ArraySlice<UInt8>) -> [UInt8]? {
        var result: [UInt8] = []
        var hasChanged = false
        var index = string.startIndex
        while index < string.endIndex {
            let byte = string[index]
            switch byte {
            case UInt8(ascii: "\\"):
                let escaped = index + 1 < string.endIndex ? string[index + 1] : 0
                if escaped == UInt8(ascii: "n") || escaped == UInt8(ascii: "r") {
                    hasChanged = true
                } else if escaped == UInt8(ascii: "/") {
                    result.append(escaped)
                } else {
                    return nil
                }
                index += 2
                continue
            case 0x30...0x39, 0x41...0x5a, 0x61...0x7a, UInt8(ascii: "+"), UInt8(ascii: "/"), UInt8(ascii: "="),
                UInt8(ascii: "-"), UInt8(ascii: "_"), UInt8(ascii: "\""):
                result.append(byte)
            default: return nil
            }
            index += 1
        }
        return hasChanged ? result : nil
    }
}

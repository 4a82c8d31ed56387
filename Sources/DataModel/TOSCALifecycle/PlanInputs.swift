/// Keeps the scripts' inputs apart from the plan of a template that has a secret.
///
/// The plan is among the component's files, which other nodes store without a seal. The inputs travel in the assignment
/// instead, and reach the runner as variables. All inputs go, because a function may have made any of them from a secret.
///
/// This works on the plan's JSON, which has no spaces or line ends. So it covers scripts in any place of the plan.
public enum PlanInputs {
    /// Followed by the number of a piece.
    public static let variablePrefix = "MEGAM_SCRIPT_INPUTS_"

    private static let key = Array(#""inputs":"#.utf8)
    /// Takes the place of the inputs. A runner that does not put them back cannot read the plan.
    private static let gap = Array("null".utf8)
    /// Linux limits a variable to 128 KiB.
    private static let pieceBytes = 100 << 10
    private static let lineEnd = UInt8(ascii: "\n")

    /// Returns the plan without its inputs, and the inputs as the pieces of a text with one line for each script.
    public static func take(from plan: [UInt8]) -> (plan: [UInt8], pieces: [String]) {
        var kept: [UInt8] = []
        var lines: [UInt8] = []
        var rest = plan[...]
        let opening = key + [UInt8(ascii: "{")]
        while let found = rest.indices.first(where: { rest[$0...].starts(with: opening) }) {
            let start = found + key.count
            let end = endOfObject(rest[start...])
            kept += rest[..<start] + gap
            lines += rest[start..<end] + [lineEnd]
            rest = rest[end...]
        }
        return (kept + rest, pieces(of: lines))
    }

    /// Puts the inputs back. Returns nil unless the pieces fill the plan's gaps exactly.
    ///
    /// - Parameter pieces: nil leaves every script without inputs.
    public static func restore(_ pieces: [String]?, in plan: [UInt8]) -> [UInt8]? {
        var lines = (pieces ?? []).flatMap(\.utf8).split(separator: lineEnd)[...]
        var whole: [UInt8] = []
        var rest = plan[...]
        let mark = key + gap
        while let found = rest.indices.first(where: { rest[$0...].starts(with: mark) }) {
            guard let inputs = pieces == nil ? ArraySlice("{}".utf8) : lines.popFirst() else { return nil }
            whole += rest[..<(found + key.count)] + inputs
            rest = rest[(found + mark.count)...]
        }
        return lines.isEmpty ? whole + rest : nil
    }

    /// Returns the index after the brace that closes the object at the start.
    private static func endOfObject(_ bytes: ArraySlice<UInt8>) -> Int {
        var depth = 0
        var isInText = false
        var index = bytes.startIndex
        repeat {
            switch Unicode.Scalar(bytes[index]) {
            case "\\": index += 1
            case "\"": isInText.toggle()
            case "{" where !isInText: depth += 1
            case "}" where !isInText: depth -= 1
            default: break
            }
            index += 1
        } while depth > 0 && index < bytes.endIndex
        return min(index, bytes.endIndex)
    }

    private static func pieces(of text: [UInt8]) -> [String] {
        var pieces: [String] = []
        var rest = text[...]
        while !rest.isEmpty {
            var end = min(rest.startIndex + pieceBytes, rest.endIndex)
            while end < rest.endIndex, UTF8.isContinuation(rest[end]) { end += 1 }
            pieces.append(String(decoding: rest[..<end], as: UTF8.self))
            rest = rest[end...]
        }
        return pieces
    }
}

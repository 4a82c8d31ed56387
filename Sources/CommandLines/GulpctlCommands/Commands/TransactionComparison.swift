import EtcdAPI
import Foundation
import TextParsing

/// Reads a comparison of `txn`: `TARGET("KEY") OPERATOR "OPERAND"`.
enum TransactionComparison {
    static func read(_ line: String) throws(CommandFailure) -> Etcdserverpb_Compare {
        guard let parenthesis = line.firstIndex(of: "(") else {
            throw CommandFailure("malformed comparison: \(line)", .invalidInput)
        }
        let target = String(line[..<parenthesis])
        let words = Words(line[line.index(after: parenthesis)...])
        guard words.areComplete else {
            let got = "\(target)(\(QuotedBytes.quote(words.key))) \(words.relation) \(QuotedBytes.quote(words.operand))"
            throw CommandFailure("malformed comparison: \(line); got \(got)", .invalidInput)
        }
        var compare = Etcdserverpb_Compare()
        compare.key = Data(words.key)
        compare.targetUnion = try operand(target, words.operand, line)
        compare.target =
            switch compare.targetUnion {
            case .version, nil: .version
            case .createRevision: .create
            case .modRevision: .mod
            case .value: .value
            case .lease: .lease
            }
        switch words.relation {
        case "=": compare.result = .equal
        case "!=": compare.result = .notEqual
        case "<": compare.result = .less
        case ">": compare.result = .greater
        // etcdctl crashes.
        default:
            throw CommandFailure("malformed comparison: \(line) (unknown operator \(words.relation))", .invalidInput)
        }
        return compare
    }

    private static func operand(
        _ target: String, _ bytes: [UInt8], _ line: String
    ) throws(CommandFailure) -> Etcdserverpb_Compare.OneOf_TargetUnion {
        func number(base: Int = 10) throws(CommandFailure) -> Int64 {
            do { return try GoSyntax.int64(String(decoding: bytes, as: UTF8.self), base: base) } catch {
                throw CommandFailure("invalid txn compare request: \(line)", .invalidInput)
            }
        }
        switch target {
        case "ver", "version": return .version(try number())
        case "c", "create": return .createRevision(try number())
        case "m", "mod": return .modRevision(try number())
        case "val", "value": return .value(Data(bytes))
        // etcdctl 3.5.1 crashes; later ones read the id so.
        case "lease": return .lease(try number(base: 16))
        default: throw CommandFailure("malformed comparison: \(line) (unknown target \(target))", .invalidInput)
        }
    }

    /// The words after the parenthesis, as far as they can be read.
    private struct Words {
        var key: [UInt8] = []
        var relation = ""
        var operand: [UInt8] = []
        var areComplete = false

        init(_ text: Substring) {
            var rest = text.drop { $0 == " " || $0 == "\t" }
            guard let key = GoQuotedText.unquotePrefix(of: &rest) else { return }
            self.key = key
            guard rest.popFirst() == ")", Self.skipSpaces(&rest) else { return }
            let relation = rest.prefix { $0 != " " && $0 != "\t" }
            rest = rest[relation.endIndex...]
            self.relation = String(relation)
            guard !relation.isEmpty, Self.skipSpaces(&rest), let operand = GoQuotedText.unquotePrefix(of: &rest) else {
                return
            }
            self.operand = operand
            areComplete = true
        }

        /// False if there is none.
        private static func skipSpaces(_ text: inout Substring) -> Bool {
            let spaces = text.prefix { $0 == " " || $0 == "\t" }
            text = text[spaces.endIndex...]
            return !spaces.isEmpty
        }
    }
}

/// A value of a file without anchors, with its place. A scalar stays a text until a field says what it wants.
package enum YAMLNode: Sendable {
    package struct Scalar: Sendable {
        package var string: String
        package var isPlain: Bool

        package init(_ string: String, isPlain: Bool) {
            self.string = string
            self.isPlain = isPlain
        }
    }

    package typealias Entry = (key: YAMLNode, value: YAMLNode)

    case scalar(Scalar, at: YAMLMark?)
    case sequence([YAMLNode], at: YAMLMark?)
    /// In the order of the file.
    case mapping([Entry], at: YAMLMark?)

    /// The value of a key that has none.
    package static let null = YAMLNode.scalar(Scalar("", isPlain: true), at: nil)

    package var mark: YAMLMark? {
        switch self {
        case .scalar(_, let mark), .sequence(_, let mark), .mapping(_, let mark): mark
        }
    }

    package var scalar: Scalar? { if case .scalar(let scalar, _) = self { scalar } else { nil } }
    package var sequence: [YAMLNode]? { if case .sequence(let items, _) = self { items } else { nil } }
    package var mapping: [Entry]? { if case .mapping(let entries, _) = self { entries } else { nil } }

    /// Whether it is written as nothing, `~` or `null`.
    package var isNull: Bool {
        scalar.map { $0.isPlain && ["", "~", "null", "Null", "NULL"].contains($0.string) } ?? false
    }
}

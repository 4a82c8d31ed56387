import Foundation

extension Record {
    /// Returns the value as it is stored, with the fields of `stored` that this release does not know. A program that
    /// rewrites a record uses it, so that it drops nothing that a newer program wrote.
    public func json(keepingUnknownFieldsOf stored: [UInt8]?) -> [UInt8] {
        let own = json
        guard let stored, let known = try? Self(json: stored).json, known != stored,
            let storedTree = try? JSONTree(json: stored), let knownTree = try? JSONTree(json: known),
            let ownTree = try? JSONTree(json: own)
        else { return own }
        return ownTree.adding(storedTree, beyond: knownTree).json
    }
}

extension JSONTree {
    /// Adds the fields that `stored` has and `known` lacks. Elements of arrays correspond by their field `name`.
    func adding(_ stored: JSONTree, beyond known: JSONTree) -> JSONTree {
        switch (self, stored, known) {
        case (.object(var own), .object(let stored), .object(let known)):
            for (key, value) in stored {
                if let known = known[key] {
                    own[key] = own[key]?.adding(value, beyond: known)
                } else if own[key] == nil {
                    own[key] = value
                }
            }
            return .object(own)
        case (.array(let own), .array(let stored), .array(let known)):
            let named = Dictionary(zip(stored, known).map { ($0.name, ($0, $1)) }) { first, _ in first }
            return .array(
                own.map { element in
                    guard let name = element.name, let (stored, known) = named[name] else { return element }
                    return element.adding(stored, beyond: known)
                })
        default: return self
        }
    }

    private var name: JSONTree? { if case .object(let fields) = self { fields["name"] } else { nil } }

}

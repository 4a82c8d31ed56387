import LaunchModel

/// The variables of each bound component.
package typealias BoundVariables = [String: [String: String]]

/// A change of bindings that a live run has yet to be told of.
package struct Rebinding: Record {
    package var bound: BoundVariables
    /// The names of the signals to send after the file is replaced.
    package var signals: [String]
    var version: Int?
}

extension Assignment {
    /// Returns the variables that a run should have. A bound component without a healthy instance keeps its `last`
    /// ones: it most likely returns at the same address, and a restart without any would help nobody.
    func bound(after last: BoundVariables?) -> BoundVariables {
        var variables: BoundVariables = [:]
        for name in component.boundNames {
            variables[name] = bound?[name]?.isEmpty == false ? bound?[name] : last?[name]
        }
        return variables
    }

    /// Returns the bindings with this reaction whose variables differ from the `last` ones.
    func changedBindings(_ reaction: Binding.Reaction, after last: BoundVariables?) -> [Binding] {
        // A component that must never restart runs only once, so a changed binding does not restart it either.
        if reaction == .restart, component.restart.when == .never { return [] }
        let present = bound(after: last)
        return (component.binds ?? []).filter {
            $0.onChange == reaction && present[$0.component] != last?[$0.component]
        }
    }
}

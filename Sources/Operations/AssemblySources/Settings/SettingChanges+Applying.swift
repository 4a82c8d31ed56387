import ComposeFile
import LaunchModel
import Operations

extension SettingChanges {
    /// Returns the variables of previews after these changes, sorted. It checks the names and the limits.
    package func applied(toPreviews variables: [Value]) throws -> [Value] {
        var order = SettingOrder()
        order.waiting = variables
        order.changes = try resolved()
        let step = try SettingStep(order, inputs: [:], reset: [], after: nil, kept: KeptValues())
        if let unknown = step.unknown.first {
            let label = unknown.setting.label
            throw OperationError(
                .notFound, "\(label) is not set for previews; megam preview env list shows the variables",
                cause: .init(.notFound, .setting, unknown.name))
        }
        return step.settings.waiting
    }
}

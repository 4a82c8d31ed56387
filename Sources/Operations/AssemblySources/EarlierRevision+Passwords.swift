import LaunchModel
import Operations
import SecretRedaction

/// Release 0.4 hashed a route's password while the generated inputs still had their placeholders.
extension EarlierRevision {
    /// Returns the revision with the passwords that its inputs give. All other logins stay as they are.
    package func repairingRoutePasswords() -> AssemblySpecification {
        let corrections = passwordCorrections()
        return specification.withoutPlaceholderPasswords.changingRoutePasswords { corrections[$0] ?? $0 }
    }

    /// Only the file shows a password that has more than one input's value, such as `staff-${word}`.
    private func passwordCorrections() -> [RoutePassword: RoutePassword] {
        guard file?.package == nil, let loaded = try? loadAgain(), let reading = loaded.reading else { return [:] }
        func routes(with value: (_ input: String) -> String) -> [RouteSpecification]? {
            let values = Dictionary(uniqueKeysWithValues: loaded.generated.names.map { ($0, value($0)) })
            return try? reading.repeated(with: values).routes
        }
        let real = routes { specification.inputs[$0] ?? GeneratedInputs.draw() }
        // If the file refuses a stored value, a password that nobody knows is better than one that everybody knows.
        let right = real ?? routes { _ in GeneratedInputs.draw() } ?? []
        // An input that was given as empty had its placeholder too, although the revision lists it as given.
        let readings = [loaded.specification.routes, routes(with: GeneratedInputs.placeholder(for:)) ?? []]
        var corrections: [RoutePassword: RoutePassword] = [:]
        for wrong in readings {
            for (old, new) in zip(wrong, right) {
                if let password = old.password { corrections[password] = new.password }
            }
        }
        return corrections
    }
}

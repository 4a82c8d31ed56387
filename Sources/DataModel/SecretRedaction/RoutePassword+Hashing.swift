import Digests
import LaunchModel

extension RoutePassword {
    /// Hashes a password as the ingress nodes do.
    package init(user: String, password: String, salt: String) {
        self.init(user: user, hash: "\(salt):\(Digest.sha256(Array((password + salt).utf8)).hexadecimal)")
    }

    /// Returns the login with an input's value if its password is that input's placeholder, which anybody can compute.
    /// Release 0.4 stores such logins.
    package func replacingPlaceholder(among inputs: some Sequence<(key: String, value: String)>) -> RoutePassword {
        guard let salt = parts?.salt else { return self }
        for (name, value) in inputs where !value.isEmpty {
            let known = RoutePassword(user: user, password: GeneratedInputs.placeholder(for: name), salt: salt)
            if known == self { return RoutePassword(user: user, password: value, salt: salt) }
        }
        return self
    }
}

extension AssemblySpecification {
    /// The inputs that the file declares secret, sorted. All generated inputs are among them.
    package var declaredSecretInputs: [(key: String, value: String)] {
        inputs.filter { declaredSecrets?[$0.key] == true }.sorted { $0.key < $1.key }
    }

    /// Returns the specification with a change applied to each route's login.
    package func changingRoutePasswords(_ change: (RoutePassword) -> RoutePassword) -> AssemblySpecification {
        var changed = self
        for (index, component) in components.enumerated() {
            for (place, route) in (component.routes ?? []).enumerated() {
                changed.components[index].routes?[place].password = route.password.map(change)
            }
        }
        return changed
    }

    /// The specification in which no route has a placeholder as its whole password.
    package var withoutPlaceholderPasswords: AssemblySpecification {
        let secrets = declaredSecretInputs
        return changingRoutePasswords { $0.replacingPlaceholder(among: secrets) }
    }
}

import Digests
import LaunchModel
import SecretRedaction
import YAMLInput

/// Reads a component's `routes`.
extension FileReader {
    /// Reads one route, or a list of them.
    func routes(_ field: Field) throws(AssemblyFileError) -> [RouteSpecification]? {
        var routes: [RouteSpecification] = []
        for element in field.node.sequence == nil ? [field] : try elements(of: field) {
            let route = try route(element)
            if let text = route.complaint { throw complaint(about: element, text) }
            routes.append(route)
        }
        return routes.isEmpty ? nil : routes
    }

    private func route(_ field: Field) throws(AssemblyFileError) -> RouteSpecification {
        guard case .mapping = field.node else {
            let address = try text(field)
            guard !address.contains("://") else {
                throw complaint(about: field, "write the host without a scheme, such as shop.example.com/api")
            }
            var route = RouteSpecification(address: address)
            if route.host == "auto" {
                route.host = nil
                route.isAutomatic = true
            }
            return route
        }
        let fields = try fields(
            of: field.node, path: field.path,
            known: [
                "host", "path", "tcp", "port", "tls", "redirect", "redirect-to", "protocol", "allow-from", "user",
                "password", "password-hash", "log",
            ])
        var route = RouteSpecification(
            host: try optionalText(fields["host"]), path: try optionalText(fields["path"]),
            tcp: try quantity(fields["tcp"], Quantity.wholeNumber), port: try optionalText(fields["port"]),
            tls: try choice(fields["tls"]))
        if route.host == nil, route.tcp == nil { route.isAutomatic = true }
        if try choice(fields["redirect"], WrittenTruth.self) == .false { route.redirects = false }
        route.redirectTo = try optionalText(fields["redirect-to"])?.lowercased()
        if try choice(fields["protocol"], RouteSpecification.BackendProtocol.self) == .grpc { route.protocol = .grpc }
        route.isLogged = try flag(fields["log"])
        if let field = fields["allow-from"] {
            // An empty field must not open the route, so it becomes an empty list, which is refused.
            var ranges: [String] = []
            for element in field.isNull ? [] : field.node.sequence == nil ? [field] : try elements(of: field) {
                ranges.append(try text(element))
            }
            route.allowFrom = ranges
        }
        route.password = try password(fields, of: route)
        return route
    }

    private func password(_ fields: [String: Field], of route: RouteSpecification) throws(AssemblyFileError)
        -> RoutePassword?
    {
        let user = try optionalText(fields["user"]) ?? RoutePassword.standardUser
        if let field = fields["password-hash"] {
            guard fields["password"] == nil else {
                throw complaint(about: field, "does not go with `password`; remove one")
            }
            return RoutePassword(user: user, hash: try optionalText(field) ?? "")
        }
        guard let field = fields["password"] else {
            if let field = fields["user"] { throw complaint(about: field, "needs a `password` beside it") }
            return nil
        }
        guard let password = try optionalText(field), password.count >= RoutePassword.minimumLength else {
            throw complaint(
                about: field,
                "needs at least \(RoutePassword.minimumLength) characters; `openssl rand -hex 16` makes a good one")
        }
        // The salt is not random, because an update with the same file must change nothing.
        let salt = Digest.sha256(Array("\(field.path) \(route.address) \(user)".utf8)).prefix(8).hexadecimal
        return RoutePassword(user: user, password: password, salt: salt)
    }
}

private enum WrittenTruth: String, CaseIterable { case `true`, `false` }

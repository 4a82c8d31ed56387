import LaunchModel

/// Writes a component's `routes`.
extension FileWriter {
    /// A host that the cluster has chosen is left out, and an update chooses the same one again.
    func route(_ own: RouteSpecification) -> YAMLText {
        .mapping([
            ("host", own.isAutomatic == true ? nil : value(own.host)), ("path", value(own.path)),
            ("tcp", number(own.tcp)),
            ("port", value(own.port)), ("tls", choice(own.tls, unless: .auto)),
            ("redirect", own.redirects == false ? .text("false") : nil), ("redirect-to", value(own.redirectTo)),
            ("protocol", choice(own.protocol, unless: .http)), ("allow-from", list(own.allowFrom ?? [])),
            ("user", value(own.password?.user)), ("password-hash", value(own.password?.hash)),
            ("log", own.isLogged == true ? .text("true") : nil),
        ])
    }
}

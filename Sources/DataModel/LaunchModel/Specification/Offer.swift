/// The terms on which other assemblies, its *clients*, bind a component. docs/contributing/decisions/databases.md has the reasons.
public struct Offer: Record {
    /// The variables that a client gets in place of the usual ones. Each value is an ``EnvironmentTemplate``.
    public var environment: [String: String]?
    /// The other organisations that may bind it.
    public var organisations: [String]?

    /// The most clients of one component.
    public static let maximumClients = 64
    /// The limit of a client's name, which is that of a user's name in common databases.
    public static let longestClientName = 63
    /// The limit of a client's password. All of them share one variable.
    public static let longestPasswordBytes = 256
    /// The least length of the password of another organisation's client. It is hidden in the provider's logs, where a short one
    /// would blank an ordinary word.
    public static let shortestForeignPassword = 16
    /// The output in which the component lists the clients that it has set up.
    public static let readyClientsOutput = "CLIENTS"
    /// The sources that its values may refer to.
    package static let ownSource = "self", clientSource = "client"

    public init(environment: [String: String]? = nil, organisations: [String]? = nil) {
        self.environment = environment
        self.organisations = organisations
    }

    /// Whether a text can be a client's password, which goes into URLs as it is.
    package static func isPassword(_ text: String) -> Bool {
        (1...longestPasswordBytes).contains(text.utf8.count)
            && text.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || "-._~".contains($0)) }
    }

    package var references: [EnvironmentTemplate.Reference] {
        (environment ?? [:]).sorted(by: <).flatMap { EnvironmentTemplate($0.value).references }
    }

    /// Whether each client gets a login of its own, which the component must set up.
    package var hasLogins: Bool { references.contains { $0.source == Self.clientSource } }
}

/// A component of another assembly, as a binding names it: `COMPONENT.ASSEMBLY`, and in another organisation
/// `COMPONENT.ASSEMBLY.ORGANISATION`.
public struct ForeignComponent: Hashable, Sendable, Comparable, CustomStringConvertible {
    public var component: String
    public var assembly: String
    /// nil for the client's own.
    public var organisation: String?

    /// Returns nil for any other text. The name is also that of the binding's secret, and so has at most 63 characters.
    public init?(_ text: String) {
        let parts = text.split(separator: ".", omittingEmptySubsequences: false).map(String.init)
        guard (2...3).contains(parts.count), text.utf8.count <= 63,
            parts.allSatisfy({ Names.complaint(about: $0) == nil })
        else { return nil }
        component = parts[0]
        assembly = parts[1]
        organisation = parts.dropFirst(2).first
    }

    public var description: String { "\(component).\(assembly)" + (organisation.map { ".\($0)" } ?? "") }

    public static func < (a: Self, b: Self) -> Bool { a.description < b.description }

    /// Returns the component if it exists and the client may bind it.
    ///
    /// - Parameters:
    ///   - owner: the organisation of the provider.
    ///   - client: the organisation of the assembly that binds it.
    package func granted(by provider: AssemblySpecification, of owner: String, to client: String)
        -> ComponentSpecification?
    {
        // Another organisation may take over an assembly's name, so the binding must name the owner that it trusts.
        guard !owner.isEmpty, organisation ?? client == owner, let found = provider.component(component) else {
            return nil
        }
        return owner == client || found.offer?.organisations?.contains(client) == true ? found : nil
    }
}

/// The organisations that the isolation rules admit to an instance, and the ports that they may call.
public struct Guests: Record {
    public var organisations: [String]
    /// The names of the component's ports.
    public var ports: [String]

    public init(organisations: [String], ports: [String]) {
        self.organisations = organisations
        self.ports = ports
    }
}

extension Binding {
    /// nil if the component is of the same assembly.
    public var foreign: ForeignComponent? { component.contains(".") ? ForeignComponent(component) : nil }

    /// The component of the same assembly that it waits for; nil for a foreign one.
    public var ownProvider: String? { component.contains(".") ? nil : replicasOf ?? component }
}

extension ComponentSpecification {
    /// The key among ``Assignment/bound`` of the variables about the component itself. No component has this name.
    public static let ownBinding = "_own"

    /// Whether it gets `MEGAM_COUNT` and `MEGAM_CLIENTS` with the variables of its bindings.
    public var hasOwnBinding: Bool { primary != nil || offer != nil }

    /// The keys of its ``Assignment/bound``.
    public var boundNames: [String] { (binds ?? []).map(\.component) + (hasOwnBinding ? [Self.ownBinding] : []) }

    public var foreignBindings: [ForeignComponent] { (binds ?? []).compactMap(\.foreign) }

    /// The TCP ports whose numbers its clients get.
    package var offeredPorts: [String] {
        let all = ports ?? []
        guard let offer, offer.environment != nil else { return all.filter { $0.isUDP != true }.map(\.name) }
        let fields = Set(offer.references.filter { $0.source == Offer.ownSource }.map(\.field))
        return all.enumerated().filter { index, port in
            port.isUDP != true
                && (fields.contains("port.\(port.name)")
                    || (index == 0 && !fields.isDisjoint(with: ["port", "addresses"])))
        }.map(\.element.name)
    }

    func checkOffer() throws(SpecificationComplaint) {
        guard let offer else { return }
        try require(schedule == nil, "offer", "a scheduled job cannot be bound; remove it")
        try requireDistinct(offer.organisations ?? [], "offer.organisations")
        for case let text? in (offer.organisations ?? []).map(Names.complaint(about:)) {
            try require(false, "offer.organisations", text)
        }
        let variables = (offer.environment ?? [:]).sorted(by: <)
        try requireDistinct(variables.map(\.key), "offer.env")
        let portFields = (ports ?? []).map { "port.\($0.name)" } + (ports == nil ? [] : ["port"])
        for (variable, value) in variables {
            let field = "offer.env.\(variable)"
            try require(
                !variable.isEmpty && variable == Names.variable(variable) && !variable.hasPrefix("MEGAM_")
                    && variable != "GULP_RUN", field,
                "needs a name of capitals, digits and underscores that does not begin with MEGAM_")
            try require(
                value.utf8.count <= 4_096 && !value.utf8.contains { $0 == 0 || $0 == 10 }, field,
                "must be one line of at most 4096 bytes")
            for reference in EnvironmentTemplate(value).references {
                let isPort = (reference.field + ".").hasPrefix("port.")
                let isKnown =
                    reference.source == Offer.ownSource
                    ? !isPort || portFields.contains(reference.field)
                    : reference.source == Offer.clientSource && ["name", "password"].contains(reference.field)
                try require(
                    isKnown, field,
                    "\(reference) is not known; write ${self.host}, ${self.port} for one of its `ports`, "
                        + "${self.OUTPUT}, ${client.name} or ${client.password}")
            }
        }
    }
}

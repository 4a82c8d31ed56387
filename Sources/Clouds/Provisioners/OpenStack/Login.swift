import CloudModel
import LaunchRecords

/// A token from Keystone, with the addresses of the services.
struct Login: Sendable {
    enum Service: String {
        case compute, image, network
        /// A cloud may lack it. The driver only reads its quota, since Nova makes the volumes.
        case volume

        /// Its names in the catalogue.
        var types: [String] {
            self == .volume ? ["block-storage", "block-store", "volumev3", "volumev2", "volume"] : [rawValue]
        }

        var version: String {
            switch self {
            case .compute: "v2.1"
            case .image: "v2"
            case .network: "v2.0"
            case .volume: "v3"
            }
        }
    }

    let token: String
    let projectID: String
    /// The project, for people.
    let account: String
    /// The time at which the password expires, as Keystone writes it.
    let passwordExpiry: String?
    let hasVolumes: Bool
    private(set) var urls: [Service: String] = [:]

    init(token: String, _ body: JSONTree, settings: DriverSettings) throws(CloudError) {
        self.token = token
        projectID = body["project"].id
        guard !projectID.isEmpty else { throw CloudError(.setting, "project", detail: "the token is for no project") }
        account = "project \(body["project"].name) (\(projectID))"
        passwordExpiry = settings["password"] == nil ? nil : body["user"]["password_expires_at"].text
        let allowsHTTP = try settings.flag("allow-http") ?? false
        let volumeURL = try? Self.url(of: .volume, in: body["catalog"], settings: settings)
        hasVolumes = volumeURL != nil
        if let volumeURL { urls[.volume] = try? Self.versioned(volumeURL, of: .volume, allowsHTTP: allowsHTTP) }
        for service in [Service.compute, .image, .network] {
            let url = try Self.url(of: service, in: body["catalog"], settings: settings)
            urls[service] = try Self.versioned(url, of: service, allowsHTTP: allowsHTTP)
        }
    }

    /// Returns Keystone's URL without its version.
    static func root(of url: String) -> String {
        let url = withoutSlash(url)
        return ["/v3", "/v2.0"].first(where: url.hasSuffix).map { String(url.dropLast($0.count)) } ?? url
    }

    /// Returns the body of the request for a token.
    static func request(_ settings: DriverSettings) throws(CloudError) -> [UInt8] {
        func missing(_ name: String) -> CloudError {
            CloudError(.setting, name, detail: "it has no value", advice: "add it to clouds.yaml or the OS_ variables")
        }
        func domain(_ setting: String) -> [String: String]? {
            settings["\(setting)-id"].map { ["id": $0] } ?? settings[setting].map { ["name": $0] }
        }
        func reference(id: String, name: String, in domain: [String: String]?) throws(CloudError) -> [String: Any] {
            if let id = settings[id] { return ["id": id] }
            guard let text = settings[name] else { throw missing(name) }
            return ["name": text, "domain": domain ?? ["id": "default"]]
        }
        let (userDomain, projectDomain) = (domain("user-domain"), domain("project-domain"))
        if let secret = settings["application-credential-secret"] {
            var credential: [String: Any] = ["secret": secret]
            if let id = settings["application-credential-id"] {
                credential["id"] = id
            } else if let name = settings["application-credential-name"] {
                credential["name"] = name
                credential["user"] = try reference(id: "user-id", name: "username", in: userDomain)
            } else {
                throw missing("application-credential-id")
            }
            // The credential has its project, and Keystone refuses a scope beside it.
            let identity: [String: Any] = ["methods": ["application_credential"], "application_credential": credential]
            return jsonBody(of: ["auth": ["identity": identity]])
        }
        guard let password = settings["password"] else {
            throw CloudError(
                .setting, "password", detail: "there is neither a password nor an application credential",
                advice: "put one into clouds.yaml or secure.yaml, or set OS_PASSWORD")
        }
        var user = try reference(id: "user-id", name: "username", in: userDomain)
        user["password"] = password
        let project = try reference(id: "project-id", name: "project", in: projectDomain ?? userDomain)
        let identity: [String: Any] = ["methods": ["password"], "password": ["user": user]]
        return jsonBody(of: ["auth": ["identity": identity, "scope": ["project": project]]])
    }

    private static func url(of service: Service, in catalog: JSONTree, settings: DriverSettings) throws(CloudError)
        -> String
    {
        if let own = settings["\(service.rawValue)-endpoint"] { return own }
        let all = catalog.items.filter { service.types.contains($0["type"].text ?? "") }.flatMap {
            $0["endpoints"].items
        }
        let written = settings["interface"] ?? "public"
        let interface = written.hasSuffix("URL") ? String(written.dropLast(3)) : written
        let offered = all.filter { $0["interface"].text == interface }
        guard !offered.isEmpty else {
            throw CloudError(
                .setting, all.isEmpty ? "\(service.rawValue)-endpoint" : "interface",
                detail: "the catalogue has no \(interface) endpoint of the \(service.rawValue) service")
        }
        func region(_ endpoint: JSONTree) -> String { endpoint["region_id"].text ?? endpoint["region"].text ?? "" }
        let regions = Set(offered.map(region)).sorted()
        let wanted = settings["region"] ?? (regions.count == 1 ? regions[0] : nil)
        guard let url = offered.first(where: { region($0) == wanted })?["url"].text else {
            throw CloudError(.setting, "region", detail: "the cloud's regions are \(regions.joined(separator: ", "))")
        }
        return url
    }

    private static func versioned(_ url: String, of service: Service, allowsHTTP: Bool) throws(CloudError) -> String {
        let endpoint = try Endpoint(withoutSlash(url), setting: "\(service.rawValue)-endpoint", allowsHTTP: allowsHTTP)
        let hasVersion = endpoint.path.split(separator: "/").contains {
            $0 == "v2" || $0 == "v3" || $0.hasPrefix("v2.")
        }
        return hasVersion ? endpoint.url : "\(endpoint.url)/\(service.version)"
    }

    private static func withoutSlash(_ url: String) -> String { url.hasSuffix("/") ? String(url.dropLast()) : url }
}

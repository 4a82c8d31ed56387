import CloudModel
import LaunchRecords

/// Calls OpenStack's services with a token, which it renews every ten minutes and whenever a service refuses it.
/// So it never compares its clock with Keystone's.
struct OpenStackClient: Sendable {
    static let mostPages = 1000

    private let settings: DriverSettings
    private let link: CloudLink
    private let tokensURL: String
    private let loginRequest: [UInt8]
    private let logins: Lookups<Login>

    init(_ settings: DriverSettings, link: CloudLink) throws(CloudError) {
        guard let url = settings["auth-url"] else {
            throw CloudError(
                .setting, "auth-url", detail: "neither the OS_ variables nor a clouds.yaml name a Keystone",
                advice: "save the dashboard's clouds.yaml in ~/.config/openstack, or source its openrc file")
        }
        let allowsHTTP = try settings.flag("allow-http") ?? false
        tokensURL =
            try Endpoint(Login.root(of: url), setting: "auth-url", allowsHTTP: allowsHTTP).url + "/v3/auth/tokens"
        loginRequest = try Login.request(settings)
        logins = Lookups(link: link)
        self.settings = settings
        self.link = link
    }

    func login(afresh: Bool = false) async throws(CloudError) -> Login {
        if afresh { await logins.forget() }
        return try await logins.value { try await requestToken() }
    }

    /// - Parameters:
    ///   - path: the segments below the service's version.
    ///   - effect: by default a POST creates, and is not repeated after a lost answer.
    ///   - tolerated: the statuses for which the result is nil, unless the cause is a quota or something in use.
    @discardableResult
    func call(
        _ method: String, _ service: Login.Service, _ path: [String], query: [String: String] = [:],
        body: [String: Any]? = nil, effect: Attempts.Effect? = nil, tolerating tolerated: [Int] = []
    ) async throws(CloudError) -> JSONTree? {
        let route = path.map { "/" + Endpoint.escape($0) }.joined()
        let target = query.isEmpty ? route : "\(route)?\(Endpoint.form(query))"
        let bytes = body.map(jsonBody(of:)) ?? []
        var headers = ["accept": "application/json"]
        headers["content-type"] = body == nil ? nil : "application/json"
        // This version is the first that takes tags at creation.
        headers["openstack-api-version"] = service == .compute ? "compute 2.52" : nil
        let usual: Attempts.Effect = method == "GET" ? .reads : method == "POST" ? .creates : .changesOnce
        var attempts = Attempts(effect ?? usual, link: link)
        var hasRenewed = false
        while true {
            let login = try await login()
            headers["x-auth-token"] = login.token
            let request = CloudLink.Request(method, (login.urls[service] ?? "") + target, headers: headers, body: bytes)
            let answer: CloudLink.Answer
            do { answer = try await link.send(request) } catch {
                try await attempts.pause(after: error)
                continue
            }
            if answer.status / 100 == 2 { return JSONTree(parsing: answer.body) }
            let error = CloudError.openStack(answer, to: "\(method) \(route)", secrets: [login.token])
            if tolerated.contains(answer.status), error.kind != .quota, error.kind != .busy { return nil }
            let renews = error.kind == .credentials && !hasRenewed
            if renews {
                hasRenewed = true
                await logins.forget()
            }
            try await attempts.pause(after: error, isCured: renews, wanted: Self.wantedPause(in: answer))
        }
    }

    /// Returns the members of a collection from all pages. A service ignores a filter that it does not know, so the
    /// caller checks each member itself.
    func list(_ service: Login.Service, _ path: [String], _ filters: [String: String] = [:])
        async throws(CloudError) -> [JSONTree]
    {
        let key = path[0].split(separator: "-").joined(separator: "_")
        var query = filters
        query["limit"] = "200"
        var members: [JSONTree] = []
        for _ in 0..<Self.mostPages {
            // Nova and Neutron refuse a marker that has been deleted meanwhile.
            let page = try await call(
                "GET", service, path, query: query, tolerating: members.isEmpty ? [] : [400, 404])
            guard let page else {
                throw CloudError(.busy, "its list of \(path[0])", detail: "it changed between two pages")
            }
            guard let items = page[key].list else { throw strangeAnswer(of: service) }
            members += items
            // The link itself is not followed: behind a proxy it often names a wrong host, which would get the token.
            let hasNext = page["next"].text != nil || page["\(key)_links"].items.contains { $0["rel"].text == "next" }
            guard hasNext, let last = items.last?.id else { return members }
            guard query.updateValue(last, forKey: "marker") != last else { break }
        }
        throw CloudError(.refused, "GET /\(path[0])", detail: "its pages do not end")
    }

    /// Creates a member of a collection, and returns it.
    ///
    /// - Parameters:
    ///   - collection: by default the noun's plural.
    ///   - others: the parts of the body that are not the member's.
    func create(
        _ service: Login.Service, _ noun: String, in collection: String? = nil, _ fields: [String: Any],
        beside others: [String: Any] = [:]
    ) async throws(CloudError) -> JSONTree {
        let collection = collection ?? noun.split(separator: "_").joined(separator: "-") + "s"
        let body = others.merging([noun: fields]) { $1 }
        guard let made = try await call("POST", service, [collection], body: body)?[noun], !made.id.isEmpty
        else {
            throw CloudError(.noAnswer, detail: "the answer names no \(noun)")
        }
        return made
    }

    func strangeAnswer(of service: Login.Service) -> CloudError {
        CloudError(.unreachable, detail: "the answer is not that of OpenStack's \(service.rawValue) service")
    }

    private func requestToken() async throws(CloudError) -> Login {
        let headers = ["accept": "application/json", "content-type": "application/json"]
        var attempts = Attempts(.reads, link: link)
        while true {
            let answer: CloudLink.Answer
            do { answer = try await link.send(.init("POST", tokensURL, headers: headers, body: loginRequest)) } catch {
                try await attempts.pause(after: error)
                continue
            }
            if answer.status / 100 == 2, let token = answer.headers["x-subject-token"] {
                return try Login(token: token, JSONTree(parsing: answer.body)["token"], settings: settings)
            }
            let secret = settings["application-credential-secret"]
            var error = CloudError.openStack(answer, to: "the login", secrets: [settings["password"], secret])
            // Keystone answers 404 for an application credential that it does not know.
            let isKeystone = JSONTree(parsing: answer.body)["error"]["code"].integer != nil
            if error.kind == .credentials || (answer.status == 404 && isKeystone && secret != nil) {
                let parts =
                    secret == nil ? "user, password, project and domains" : "application credential and its expiry"
                error = CloudError(
                    .credentials, detail: error.detail, advice: "check the \(parts), and add the cloud again")
            } else if error.kind == .refused, answer.status != 400 {
                error = CloudError(.setting, "auth-url", detail: "\(tokensURL) answers \(error.detail)")
            }
            try await attempts.pause(after: error, wanted: Self.wantedPause(in: answer))
        }
    }

    private static func wantedPause(in answer: CloudLink.Answer) -> Duration {
        .seconds(UInt32(answer.headers["retry-after"] ?? "") ?? 0)
    }
}

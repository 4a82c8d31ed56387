import APIHandlers
import EtcdClient
import REST

/// # CAMP: OASIS CAMP 1.1 as a thin view on assemblies
///
/// ```
///   Resources   the table of types, the resources that describe the platform, and those of a running assembly
///   Plans       from a plan or a package to an assembly's file; registered plans in the store
///   Requests    the bodies that clients send
/// ```
///
/// Every assembly is read and changed through `Launches`, so roles, organisations and secrets are handled as under /v2.
/// The only state of its own are the registered plans.
public struct CAMP: Sendable {
    static let version = "CAMP 1.1"
    static let entry = "/camp/platform_endpoints"
    static let root = "/camp/v1_1"

    let launches: Launches
    let plans: PlanStore

    public init(launches: Launches, client: EtcdClient) {
        self.launches = launches
        plans = PlanStore(client: client)
    }

    /// CAMP describes itself by its type definitions, so its routes are left out of OpenAPI.
    public var routes: [Route] { (descriptionRoutes + planRoutes + assemblyRoutes).map { $0.hidden() } }

    /// Throws a 409 if the organisation has a registered plan.
    public func requireNoPlans(of organisation: String) async throws {
        let all = try await explaining { try await plans.all() }
        guard let plan = all.first(where: { $0.organisation == organisation }) else { return }
        throw Problem.conflict(
            "\(organisation) still has CAMP plans, such as \(plan.path); delete them first",
            cause: .init(.inUse, .plan, plan.id, organisation: organisation))
    }

    private var descriptionRoutes: [Route] {
        let path = Parameter.path("path", "The resource.")
        let described = Description.resources.byPath
        // A client learns from the endpoints how to log in.
        return Description.endpoints.map { resource in Self.get(resource.path, access: .anyone) { _ in resource } } + [
            Self.get("\(Self.root)/{path*}", [path]) { try described.resource(at: "\(Self.root)/\($0[path])") }
        ]
    }

    /// Declares the GET of a resource, with `select_attr`.
    static func get(
        _ path: String, _ parameters: [any AnyParameter] = [], access: Route.Access = .person,
        find: @escaping @Sendable (Call) async throws -> Resource
    ) -> Route {
        let selection = Parameter.texts("select_attr", "The attributes to show.")
        return route(.get, path, "Shows a CAMP resource.", parameters + [selection], access: access) { call in
            let selected = call[selection].flatMap { $0.split(separator: ",").map(String.init) }
            return try await .json(find(call).representation(at: call.head.baseURL, selecting: selected))
        }
    }

    static func route(
        _ method: Route.Method, _ path: String, _ summary: String, _ parameters: [any AnyParameter],
        access: Route.Access = .role(.operator), accepts: [String] = [],
        handler: @escaping @Sendable (Call) async throws -> Reply
    ) -> Route {
        .raw(
            method, path, summary, access: access, parameters: parameters, accepts: accepts,
            produces: ["application/json"]
        ) { call in
            try await explaining { try await handler(call) }
        }
    }
}

extension Call {
    /// Answers with a resource and its `Location`.
    func reply(_ status: Int, with resource: Resource) throws -> Reply {
        setHeader("Location", head.baseURL + resource.path)
        return try .json(resource.representation(at: head.baseURL), status: status)
    }
}

import AssemblySources
import REST

extension Launches {
    /// Returns the route with its readings counted for the caller's organisations, or else for the caller.
    public static func sharingReadingThreads(_ route: Route) -> Route {
        route.wrapped { call, handler in
            let organisations = call.caller.shareholder
            let holder = organisations.isEmpty ? call.caller.email : organisations
            return try await ReadingThreads.acting(for: holder) { try await handler(call) }
        }
    }
}

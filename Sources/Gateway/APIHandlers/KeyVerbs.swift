import REST

/// The table of the routes that a limited key may call. Any other route refuses it.
///
/// A path with `{name}` and a `Grant` narrow the key to one of its assemblies, by `Caller.about`. A route that has neither
/// must call that itself, or filter by `Caller.keyCovers`.
enum KeyVerbs {
    private static let one = "/v2/assemblies/{name}"

    private static let rows: [(verbs: [KeyLimits.Verb], routes: [String])] = [
        ([.read], ["GET /v2/assemblies", "GET /v2/requests/{id}", "GET \(one)"]),
        (
            [.read],
            "backups events feedback file history policies progress progress/stream schedules timeline ways why workflows"
                .split(separator: " ").map { "GET \(one)/\($0)" }
        ),
        ([.logs], ["GET \(one)/logs", "GET \(one)/logs/stream", "GET \(one)/logs/download", "POST /v2/logs/stream"]),
        ([.logs], ["GET \(one)/routes/log"]),
        ([.launch], ["POST /v2/assemblies"]),
        ([.update], ["PUT \(one)", "POST \(one)/cancel", "POST \(one)/routes", "DELETE \(one)/routes"]),
        ([.update, .launch], ["POST /v2/plan", "POST /v2/bundles"]),
        ([.read], ["GET /v2/deployments", "GET /v2/activities"]),
        ([.read, .preview], ["GET /v2/engine", "GET /v2/deployments/{name}/{number}", "GET \(one)/previews"]),
        ([.preview], ["PUT \(one)/previews/{key}", "DELETE \(one)/previews/{key}"]),
        ([.update, .launch], ["POST /v2/deployments", "POST /v2/deployments/plan"]),
        ([.update, .launch, .preview], ["POST /v2/deployments/{name}/{number}/cancel"]),
        ([.update], ["POST /v2/settings/{name}"]),
        ([.scale], ["POST \(one)/scale"]),
        ([.restart], ["POST \(one)/restart"]),
        ([.rollback], ["POST \(one)/rollback", "GET \(one)/rollback-preview"]),
        ([.start], ["POST \(one)/start"]),
        ([.stop], ["POST \(one)/stop"]),
        ([.destroy], ["DELETE \(one)", "GET \(one)/destroy-preview"]),
        ([.exec], ["POST \(one)/commands", "POST \(one)/commands/input"]),
        ([.secrets], ["PUT /v2/secrets/{name}/{secret}", "DELETE /v2/secrets/{name}/{secret}"]),
        ([.read], ["GET /v2/settings/{name}"]),
        ([.metrics], ["GET /v2/metrics"]),
        ([.backup], ["POST /v2/instances/{id}/backup"]),
        ([.backup], ["POST \(one)/drills"]),
        ([.read], ["GET \(one)/trials"]),
        ([.backup, .update], ["DELETE \(one)/trials/{id}"]),
    ]

    /// Returns the route with the verbs of its row.
    static func applied(to route: Route) -> Route {
        let line = "\(route.method.rawValue) \(route.path)"
        return route.openToKeys(with: rows.first { $0.routes.contains(line) }?.verbs ?? [])
    }
}

import CloudModel
import CloudOperations
import LaunchModel
import REST

/// The routes for upgrades, reboots, backups off site, and the recovery of a cluster.
extension Launches {
    private struct RecoveryKey: Codable { var recoveryKey: String }

    private static let errand = Parameter.path(
        "errand", "One of \(StoreTask.allCases.map(\.rawValue).joined(separator: ", ")).", example: "reclaim")

    var upkeepRoutes: [Route] {
        [
            order(.get, "/v2/rollout", "Shows the last upgrade or round of reboots.") { try await $0.rollout() },
            order(.delete, "/v2/rollout", "Ends it after the node that is at work.") { try await $0.cancelRollout() },
            .json(
                .post, "/v2/upgrade", "Begins an upgrade of all nodes.", access: .admin, body: UpgradeOrder.self,
                handler: upgrade),
            .json(
                .post, "/v2/reboot", "Begins a round of reboots.", access: .admin, body: RebootOrder.self,
                handler: reboot),
            order(.get, "/v2/offsite", "Shows the cluster's backups off site.") { try await $0.offsite() },
            .json(
                .put, "/v2/offsite", "Gives the cluster a bucket for its backups.", access: .admin,
                body: OffsiteOrder.self, handler: setOffsite
            )
            .described("The keys are tried at once, and the first backup begins."),
            order(.delete, "/v2/offsite", "Forgets the bucket. Nothing in it is deleted.") {
                try await $0.endOffsite()
            },
            order(.post, "/v2/offsite/automatic", "Gives launches and updates backups that they do not ask for.") {
                try await $0.setAutomaticBackups(true)
            },
            order(.delete, "/v2/offsite/automatic", "Adds no further backups unasked. The present ones go on.") {
                try await $0.setAutomaticBackups(false)
            },
            order(.post, "/v2/offsite/backup", "Begins a backup of the cluster.") { try await $0.backUpOffsite() },
            order(.post, "/v2/offsite/drill", "Begins a drill of the cluster's own backup.") {
                try await $0.drillOffsite()
            },
            drillScheduleRoute,
            order(.post, "/v2/recovery/key", "Hands out the recovery key. It is a POST so that the audit records it.") {
                RecoveryKey(recoveryKey: try await $0.recoveryKey())
            },
            .json(.get, "/v2/recovery", "Hands out the creator's record, sealed by the recovery key.", access: .anyone)
            { _ in
                try await explaining { try await self.sealedEntry() }
            },
            .json(.get, "/v2/authority", "Shows the certificates of the cluster's authority.", access: .anyone) { _ in
                try await explaining { try await AuthorityCertificates(reading: self.client) }
            },
            .json(
                .post, "/v2/errands/{errand}", "Has a voter run a command of gulpctl.", access: .admin,
                parameters: [Self.errand], handler: runTask),
        ]
    }

    private var drillScheduleRoute: Route {
        Route.json(
            .put, "/v2/offsite/drills", "Says how often drills run unasked, and up to which size.", access: .admin,
            body: DrillSchedule.self, handler: setDrills
        ).described("Without `everySeconds`, none do.")
    }

    private func order<Answer: Codable & Sendable>(
        _ method: Route.Method, _ path: String, _ summary: String,
        _ body: @escaping @Sendable (CloudStore) async throws -> Answer
    ) -> Route {
        .json(method, path, summary, access: .admin) { call in try await self.withClouds(call, body) }
    }

    /// Anybody may ask, so callers share one reading of the store.
    private func sealedEntry() async throws -> SealedEntry {
        try await entries.answer(to: "entry") { [client] in try await SealedEntry(reading: client) }
    }

    private func upgrade(_ call: Call, _ order: UpgradeOrder) async throws -> MaintenanceStatus {
        let formerKey: String? = try await withClouds(call) { try await $0.rollout() }.releaseKey
        let news = try await withClouds(call) { try await $0.upgrade(order) }
        var detail = "to \(news.rollout?.packages?.version ?? "")"
        if order.allowUntrusted == true {
            detail += ", untrusted"
        } else if let key = news.releaseKey {
            detail += ", signed by \(key)"
        }
        if let formerKey, formerKey != news.releaseKey { detail += ", which replaces the release key \(formerKey)" }
        call.audit(detail: detail)
        return news
    }

    private func reboot(_ call: Call, _ order: RebootOrder) async throws -> MaintenanceStatus {
        let news = try await withClouds(call) { try await $0.reboot(order) }
        call.audit(detail: news.rollout?.reboots.prefix(20).joined(separator: " "))
        return news
    }

    private func setOffsite(_ call: Call, _ order: OffsiteOrder) async throws -> OffsiteReport {
        let news = try await withClouds(call) { try await $0.setOffsite(order) }
        call.audit(detail: news.status?.to)
        return news
    }

    private func setDrills(_ call: Call, _ schedule: DrillSchedule) async throws -> OffsiteReport {
        let news = try await withClouds(call) { try await $0.setDrills(schedule) }
        call.audit(detail: schedule.everySeconds.map { "every \($0)s" } ?? "off")
        return news
    }

    private func runTask(_ call: Call) async throws -> StoreTask.Answer {
        guard let task = StoreTask(rawValue: call[Self.errand]) else {
            throw Problem.missing(
                .path, nil, "the tasks are \(StoreTask.allCases.map(\.rawValue).joined(separator: ", "))")
        }
        call.audit(subject: task.rawValue)
        return try await withClouds(call) { try await $0.run(task) }
    }
}

extension UpgradeOrder: Exemplified {
    package static let examples = [#"{"url": "https://files.example.org/gulp/"}"#]
}

extension RebootOrder: Exemplified {
    package static let examples = [#"{"waiting": true}"#]
}

extension OffsiteOrder: Exemplified {
    package static let examples = [
        #"{"to": "s3:https://s3.example.org/backups/shop", "accessKey": "KEY", "secretKey": "SECRET"}"#
    ]
}

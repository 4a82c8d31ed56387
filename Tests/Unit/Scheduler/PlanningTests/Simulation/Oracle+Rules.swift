import LaunchModel

@testable import Scheduler

/// Judges a transaction by the permissions and quotas that the store has at its commit.
extension Oracle {
    mutating func judgeRules(of name: String, old: [Seat], new: [Seat], before: StandaloneStore) {
        let organisation = before.organisation(of: name)
        let rules = before.value(Keys.rules(of: organisation)) ?? OrganisationRules()
        func sum(_ seats: [Seat], _ amount: (Seat) -> Int64) -> Int64 {
            seats.filter { !$0.isDone && before.organisation(of: $0.instance.assembly) == organisation }.map(amount)
                .reduce(0, +)
        }
        let limits: [(Int64?, (Seat) -> Int64)] = [
            (rules.quota.millicores, { $0.component.requirements.resources.millicores }),
            (rules.quota.instances, { _ in 1 }),
        ]
        for case (let limit?, let amount) in limits {
            let used = sum(new, amount)
            require(used <= max(limit, sum(old, amount)), "\(organisation) passes its quota of \(limit) with \(used)")
        }
        guard before.admissions.isEnforced else { return }
        for seat in new where seat.instance.assembly == name && !seat.isDone {
            let earlier = old.first { $0.token == seat.token && $0.instance == seat.instance }?.assignment
            guard earlier?.component.runsLike(seat.component) != true || (earlier?.run == false && seat.assignment.run)
            else { continue }
            require(
                seat.component.user == nil || rules.permissions.all.contains(.root),
                "\(seat.instance) gets a run without its permission")
            require(seat.assignment.permissions == rules.permissions, "\(seat.instance) has outdated permissions")
        }
    }
}

extension StandaloneStore {
    func organisation(of name: String) -> String {
        value(Keys.organisation(name), Ownership.self)?.organisation ?? Ownership.standard
    }
}

extension SimulatedCluster {
    /// Makes the cluster secure. The first node is a voter, and the others are workers.
    mutating func secure(labels: [String: [String: String]] = [:]) {
        let workers = ((2...9).map { "n\($0)" } + ["liar"]).map {
            ($0, Admissions.Role.worker(labels: labels[$0] ?? [:]))
        }
        let roles = Dictionary(uniqueKeysWithValues: workers + [("n1", .voter)])
        store.admissions = Admissions(since: store.revision, isEnforced: true, roles: roles)
        elect()
    }

    mutating func changeRules(of organisation: String = Ownership.standard, _ change: (inout OrganisationRules) -> Void)
    {
        var rules = store.value(Keys.rules(of: organisation)) ?? OrganisationRules()
        change(&rules)
        store.put(Keys.rules(of: organisation), rules)
    }

    /// A worker claims a live run and the newest data of an instance.
    mutating func forgeRecords(of instance: InstanceID, on node: String = "liar") {
        let time = Timestamp(milliseconds: now)
        store.put(Keys.report(node, instance), Report(token: .max, generation: 1, state: .running, since: time))
        store.put(Keys.volume(node, .init(instance, name: "data")), VolumeRecord(since: time, token: .max))
    }
}

import Testing

@testable import MemberProcess
@testable import Voters

/// A cluster in memory that performs the planner's steps and checks the rules at each of them.
struct ModelCluster {
    static let deadAfter = Duration.seconds(600)

    var view: RepairPlanner
    var history: [Repair] = []
    var changes: [String] = []
    private var lastID: UInt64 = 100

    /// Makes voters m1, m2, … and proxies p1, p2, … with one letter for the zone of each.
    init(voters: String = "abc", proxies: String = "d") {
        view = RepairPlanner(
            deadAfter: Self.deadAfter,
            members: zip(UInt64(1)..., voters).map {
                .init(id: HexID($0), name: "m\($0)", peerURLs: ["http://m\($0):2380"], zone: "\($1)")
            }, standbys: zip(1..., proxies).map { Self.standby("p\($0)", zone: "\($1)") })
    }

    static func standby(_ name: String, zone: String? = nil, damaged: HexID? = nil) -> Standby {
        Standby(name: name, zone: zone, peerURLs: ["http://\(name):2380"], damagedMember: damaged)
    }

    var voters: [String] { view.members.filter { !$0.isLearner }.map(\.name) }

    var hasQuorum: Bool { view.members.count { !$0.isLearner && $0.silence == .zero } > voters.count / 2 }

    mutating func silence(_ name: String, for time: Duration = deadAfter) {
        for index in view.members.indices where view.members[index].name == name { view.members[index].silence = time }
    }

    /// Gives the order of `megam nodes retire`.
    mutating func retire(_ name: String) {
        view.exclusions.retired[name] = Exclusion(member: view.members.first { $0.name == name }?.id)
    }

    /// Does what `gulpctl member demote` does, and lets the machine offer itself.
    mutating func demote(_ name: String) {
        view.exclusions.demoted[name] = Exclusion(member: view.members.first { $0.name == name }?.id)
        view.members.removeAll { $0.name == name }
        view.standbys.append(Self.standby(name))
    }

    /// Performs steps until there is none, or until `isDone` holds.
    mutating func run(until isDone: (ModelCluster) -> Bool = { _ in false }) throws {
        for _ in 0..<200 where try isDone(self) || !step() { return }
        Issue.record("the repair does not come to rest: \(changes.suffix(6))")
    }

    @discardableResult mutating func step() throws -> Bool {
        switch view.nextStep() {
        case .nothing, .wait: return false
        case .record(let repair):
            #expect(view.repair == nil || view.repair?.member == repair.member)
            if repair.outcome != nil { history.append(repair) }
            view.repair = repair.outcome == nil ? repair : nil
            view.repairAge = .zero
        case .addLearner(let urls):
            let standby = try #require(view.standbys.first { $0.peerURLs == urls })
            #expect(!view.members.contains { $0.isLearner || $0.peerURLs == urls || $0.name == standby.name })
            #expect(view.exclusions.retired[standby.name] == nil)
            #expect(view.exclusions.demoted[standby.name] == nil || standby.damagedMember != nil)
            view.standbys.removeAll { $0.peerURLs == urls }
            lastID += 1
            view.members.append(
                .init(id: HexID(lastID), name: standby.name, peerURLs: urls, isLearner: true, zone: standby.zone))
            changes.append("add \(standby.name)")
        case .promote(let id):
            let index = try #require(view.members.firstIndex { $0.id == id })
            guard view.members[index].silence == .zero else { return false }
            view.members[index].isLearner = false
            changes.append("promote \(view.members[index].name)")
        case .remove(let id):
            #expect(view.repair?.dismissed.contains(id) == true)
            let index = try #require(view.members.firstIndex { $0.id == id })
            changes.append("remove \(view.members.remove(at: index).name)")
        }
        #expect(hasQuorum)
        return true
    }
}

import GRPC
import NIOCore
import Replica

/// The checks of one request to a health page, and their results so far.
package struct HealthProbe {
    package enum Check: String, CaseIterable {
        case dataCorruption = "data_corruption"
        case serializableRead = "serializable_read"
        case linearizableRead = "linearizable_read"
        case nonLearner = "non_learner"
    }
    /// The page that was requested.
    package enum Page: Equatable {
        /// `/health`: JSON with one reason.
        case health
        /// `/livez` and `/readyz`: text, with a line for each check if the request is verbose or a check failed.
        case checks(isVerbose: Bool)
    }
    package let page: Page
    /// The checks that are not done yet, in order.
    private(set) var waiting: [Check]
    private var lines = ""
    private var hasFailed = false

    init(_ page: Page, _ checks: [Check]) {
        self.page = page
        waiting = checks
    }

    /// Returns nil if the path is not that of a health page.
    package init?(path: Substring, query: QueryItems) {
        let parts = path.split(separator: "/", omittingEmptySubsequences: false).dropFirst()
        var checks: [Check]
        switch parts.first {
        case "health" where parts.count == 1:
            self.init(.health, [query.first("serializable") == "true" ? .serializableRead : .linearizableRead])
            return
        case "livez": checks = [.serializableRead]
        case "readyz": checks = Check.allCases
        default: return nil
        }
        if parts.count == 1 {
            checks.removeAll { query.all("exclude").contains($0.rawValue) }
        } else {
            checks.removeAll { $0.rawValue != parts.last.map(String.init) }
            guard parts.count == 2, !checks.isEmpty else { return nil }
        }
        self.init(.checks(isVerbose: query.contains("verbose")), checks)
    }

    package var next: Check? { waiting.first }

    /// - Parameter trouble: why the next check failed; nil if it did not.
    package mutating func finishCheck(_ trouble: String?) {
        guard !waiting.isEmpty else { return }
        let check = waiting.removeFirst()
        hasFailed = hasFailed || trouble != nil
        if page == .health {
            lines = trouble ?? ""
        } else {
            lines += trouble.map { "[-]\(check.rawValue) failed: \($0)\n" } ?? "[+]\(check.rawValue) ok\n"
        }
    }

    /// The HTTP status and the text, when nothing waits any more.
    package var answer: (status: Int, text: String) {
        switch page {
        case .health:
            let text = #"{"health":"\#(!hasFailed)","reason":\#(jsonString(lines))}"#
            return hasFailed ? (503, text + "\n") : (200, text)
        // Go's servers end an error with an extra newline.
        case .checks(let isVerbose):
            return hasFailed ? (503, lines + "\n") : (200, (isVerbose ? lines : "") + "ok\n")
        }
    }
}

/// `/health`, and `/livez` and `/readyz` as etcd has them since 3.5.11.
final class HealthPages {
    private struct WaitingProbe {
        var probe: HealthProbe
        var exchange: HTTPExchange
        var startedAt: Int64
    }

    private let calls: PendingCalls
    private var probes: [CallID: WaitingProbe] = [:]

    init(_ calls: PendingCalls) { self.calls = calls }

    /// - Returns: false if the path is none of these.
    func handle(_ exchange: HTTPExchange, path: Substring, query: QueryItems) -> Bool {
        guard var probe = HealthProbe(path: path, query: query) else { return false }
        if probe.page == .health {
            let excluded = query.all("exclude")
            if let alarm = calls.member.status.alarms.first(where: { !excluded.contains($0.kind.etcdName) }) {
                probe.finishCheck("ALARM \(alarm.kind.etcdName)")
            } else if probe.next == .linearizableRead, calls.leadership.leader == .none {
                probe.finishCheck("RAFT NO LEADER")
            }
        }
        proceed(WaitingProbe(probe: probe, exchange: exchange, startedAt: monotonicNanoseconds()))
        return true
    }

    private func proceed(_ waiting: WaitingProbe) {
        var waiting = waiting
        while let check = waiting.probe.next {
            let status = calls.member.status
            switch check {
            // With a stuck apply stage this read would hold the whole page up. `/livez` must still wait for it.
            case .serializableRead where calls.isSick && waiting.probe.waiting.contains(.linearizableRead):
                waiting.probe.finishCheck(GRPCStatus.memberSick.message)
            case .dataCorruption:
                let isCorrupt = status.alarms.contains { $0.kind == .corrupt }
                waiting.probe.finishCheck(isCorrupt ? "alarm activated: CORRUPT" : nil)
            case .nonLearner:
                waiting.probe.finishCheck(status.isLearner ? "not supported for learner" : nil)
            case .linearizableRead where calls.leadership.leader == .none:
                waiting.probe.finishCheck(GRPCStatus.noLeader.message)
            case .linearizableRead where calls.isSick:
                waiting.probe.finishCheck(GRPCStatus.memberSick.message)
            case .serializableRead, .linearizableRead:
                // A member is healthy if it answers a read.
                probes[calls.readWithoutCall(.health, check == .serializableRead ? .serializable : .linearizable)] =
                    waiting
                calls.submit()
                return
            }
        }
        let answer = waiting.probe.answer
        if answer.status == 200 {
            calls.member.metrics.healthSuccesses.add(1, ordering: .relaxed)
        } else {
            calls.member.metrics.healthFailures.add(1, ordering: .relaxed)
        }
        waiting.exchange.respond(answer.status, "text/plain; charset=utf-8", answer.text)
    }

    /// Goes on with the probe that waits for this answer, if any.
    func answer(_ answer: LoopAnswer) {
        guard let waiting = probes.removeValue(forKey: answer.call) else { return }
        switch answer.body {
        case .healthy: finishRead(nil, waiting)
        default: finishRead(answer.body.failure.message, waiting)
        }
    }

    private func finishRead(_ trouble: String?, _ waiting: WaitingProbe) {
        var waiting = waiting
        waiting.probe.finishCheck(trouble.map { waiting.probe.page == .health ? "RANGE ERROR:\($0)" : $0 })
        proceed(waiting)
    }

    /// Fails the checks that wait for a linearizable read, because there is no leader or this member is sick.
    func failLinearizableProbes(_ status: GRPCStatus) {
        for (id, var waiting) in probes where waiting.probe.next == .linearizableRead {
            probes[id] = nil
            let usesEtcdHealthText = waiting.probe.page == .health && status == .noLeader
            waiting.probe.finishCheck(usesEtcdHealthText ? "RAFT NO LEADER" : status.message)
            proceed(waiting)
        }
    }

    /// Fails the pending reads of the probes that started before `limit`.
    func failProbes(_ status: GRPCStatus, startedBefore limit: Int64 = .max) {
        for (id, waiting) in probes where waiting.startedAt < limit {
            probes[id] = nil
            finishRead(status.message, waiting)
        }
    }
}

/// A URL's query, as far as etcd's pages use one: names and values without escapes.
package struct QueryItems {
    private let items: [(name: Substring, value: Substring)]

    package init(_ query: Substring) {
        items = query.split(separator: "&").map { item in
            let parts = item.split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false)
            return (parts[0], parts.count > 1 ? parts[1] : "")
        }
    }

    func contains(_ name: String) -> Bool { items.contains { $0.name == name } }
    func first(_ name: String) -> String? { items.first { $0.name == name }.map { String($0.value) } }
    package func all(_ name: String) -> Set<String> { Set(items.filter { $0.name == name }.map { String($0.value) }) }
}

extension Alarm.Kind {
    /// The name that etcd's API has for it.
    var etcdName: String {
        switch self {
        case .noSpace: "NOSPACE"
        case .corrupt: "CORRUPT"
        }
    }
}

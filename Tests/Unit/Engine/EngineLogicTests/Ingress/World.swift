import IngressModel
import IngressPlanning
import LaunchModel
import SeededRandom
import Testing

let (minute, hour, day): (Int64, Int64, Int64) = (60, 3_600, 86_400)

/// A store, an engine and an ACME service with the limits of Let's Encrypt, in virtual time.
///
/// It plans only when the manager would, so a missing `wakeAt` shows as a certificate that expires.
struct World {
    struct Call {
        var time: Timestamp
        var host: String
        var isIssued: Bool
    }

    static let start = Timestamp(milliseconds: 1_800_000_000_000)

    var now = start
    var situation = Situation()
    /// The names whose challenge fails.
    var broken: Set<String> = []
    /// In percent: of transactions that fail or whose answer is lost, of crashes, and of outages of the service.
    var faults = 0
    var random: SplitMix64
    var calls: [Call] = []
    private(set) var writes = 0
    var answers: [(time: Timestamp, acmeTask: AcmeTask, outcome: Outcome)] = []
    private var serial = 0

    init(seed: UInt64 = 1, acme: Bool = true) {
        random = SplitMix64(seed: seed)
        situation.doors = .ready
        put(HostKeys.authority, RouteAuthority(id: "authority", certificate: ""))
        if acme { setAcme() }
    }

    subscript(host: String) -> HostRecord? { situation.state.hosts[host] }

    mutating func put(_ key: String, _ record: (some Record)?) { situation.state.apply(key, record?.json, at: 1) }

    mutating func setAcme(_ directory: String = "public") {
        put(HostKeys.acme, AcmeSettings(directory: directory, agreedAt: now))
    }

    mutating func want(_ host: String, _ tls: RouteSpecification.TLS = .auto, in organisation: String = "a") {
        situation.wanted[host] = WantedHost(organisation: organisation, tls: tls)
    }

    mutating func addOwn(_ host: String, days: Int64, in organisation: String = "a") {
        var own = facts(.own, host, days: days)
        own.name = own.id
        put(HostKeys.own(own.id, of: organisation), own)
    }

    /// Does what `megam certificates renew` does.
    mutating func renew(_ host: String) {
        var record = self[host]
        record?.isRenewalWanted = true
        record?.attempts?.pausedUntil = nil
        put(HostKeys.name(host), record)
    }

    private mutating func facts(_ source: CertificateFacts.Source, _ host: String, days: Int64 = 90) -> CertificateFacts
    {
        serial += 1
        let validity = now...now.adding(seconds: days * day)
        var facts = CertificateFacts(source, id: "\(serial)", hosts: [host], issuer: "", validity: validity)
        facts.origin = source == .acme ? situation.state.settings?.directory : situation.state.authority?.id
        return facts
    }

    private mutating func isFaulty() -> Bool { random.next(below: 100) < faults }

    mutating func run(for seconds: Int64) {
        let end = now.adding(seconds: seconds)
        for _ in 0..<100_000 {
            for answer in answers where answer.time <= now {
                situation.running.remove(answer.acmeTask)
                situation.outcomes[answer.acmeTask] = answer.outcome
            }
            answers.removeAll { [now] in $0.time <= now }
            let plan = CertificatePlanner.plan(situation, at: now, thumbprint: "key") { facts(.authority, $0) }
            carryOut(plan)
            guard plan.isEmpty else { continue }
            let next = (answers.map(\.time) + [plan.wakeAt ?? end, end]).min() ?? end
            for (host, wanted) in situation.wanted where wanted.tls != .off {
                #expect(self[host]?.served.map { $0.notAfter >= next } == true, "\(host) will lack a valid certificate")
            }
            now = next
            if now == end { return }
        }
        Issue.record("the planner does not come to rest")
    }

    private mutating func carryOut(_ plan: CertificatePlan) {
        if !plan.isEmpty {
            if isFaulty() { return }
            writes += 1
            if let account = plan.account { put(HostKeys.account, account) }
            for (host, record) in plan.hosts {
                put(HostKeys.name(host), record)
                put(HostKeys.issuedKey(host, by: .acme), record?.acme)
                put(HostKeys.issuedKey(host, by: .authority), record?.authority)
            }
            if isFaulty() { return }
        }
        for task in plan.recorded { situation.outcomes[task] = nil }
        for task in plan.acmeTasks {
            #expect(situation.running.insert(task).inserted && situation.running.count <= 4)
            let outcome = call(task)
            answers.append((now.adding(seconds: 5), task, outcome))
        }
        guard !plan.isEmpty, isFaulty() else { return }
        // The engine crashes.
        answers = []
        situation.running = []
        situation.outcomes = [:]
    }

    private mutating func call(_ task: AcmeTask) -> Outcome {
        #expect(situation.state.settings != nil)
        if isFaulty() { return .failed(Cause(.acmeUnreachable)) }
        guard case .order(let host) = task else { return .registered(url: "account", terms: nil) }
        func since(_ seconds: Int64) -> ArraySlice<Call> { calls.drop { $0.time.adding(seconds: seconds) <= now } }
        #expect(since(3 * hour).count < 300)
        #expect(since(hour).count { $0.host == host && !$0.isIssued } < 5)
        let issued = since(7 * day).filter { $0.host == host && $0.isIssued }
        // The engine cannot count a certificate whose answer a crash has lost.
        #expect(issued.count < 5 || faults > 0)
        if issued.count >= 5 {
            return .failed(Cause(.acmeRateLimited), retryAt: issued[0].time.adding(seconds: 7 * day))
        }
        calls.append(Call(time: now, host: host, isIssued: !broken.contains(host)))
        return broken.contains(host) ? .failed(Cause(.challengeFailed)) : .issued(facts(.acme, host))
    }
}

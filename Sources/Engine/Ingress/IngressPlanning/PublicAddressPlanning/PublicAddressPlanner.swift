import CloudModel
import IngressModel
import Retry

/// Decides the calls for the address and the firewalls, during one leadership. All times count from its start.
package struct PublicAddressPlanner: Sendable {
    /// The calls about one subject. Only one is under way, so that they take effect in their order.
    private struct Calls {
        var isUnderWay = false
        var failure: CloudError?
        var failures = 0
        var retryAt = Duration.zero
        /// The cloud is asked again then, because a person or a former leader may have changed something.
        var reviewAt = Duration.zero

        func mayBegin(at now: Duration) -> Bool { !isUnderWay && retryAt <= now }

        mutating func fail(_ error: CloudError, at now: Duration) {
            retryAt = now + BackOff(first: .seconds(1), longest: .seconds(30)).pause(afterDoublings: failures)
            failure = error
            failures += 1
        }

        mutating func succeed() {
            failure = nil
            failures = 0
        }
    }

    private struct Firewall {
        var calls = Calls()
        /// The ports and the settings of the last call, unless it has failed.
        var ports: [Int]?
        var settings: [String: String] = [:]
    }

    /// A restart of gulpd or HAProxy should not move the address, because a move breaks all connections.
    private static let grace = Duration.seconds(3)

    private var addressCalls = Calls()
    /// The address as the cloud last reported it; nil before its first answer.
    private var address: CloudAddress?
    private var holderDownSince: Duration?
    /// By cloud.
    private var firewalls: [String: Firewall] = [:]

    package init() {}

    /// Returns the calls to begin now. Each must be answered by ``hear(_:to:at:)``.
    package mutating func calls(for situation: PublicIngressNodes, stored: PublicAddress?, at now: Duration)
        -> [PublicAddressCall]
    {
        var calls: [PublicAddressCall] = []
        if let cloud = situation.address?.cloud, situation.clouds[cloud] != nil,
            let action = addressAction(among: situation.doors.filter { $0.machine.cloud == cloud }, at: now)
        {
            addressCalls.isUnderWay = true
            calls.append(PublicAddressCall(cloud: cloud, action: action))
        }
        for (name, cloud) in situation.clouds.sorted(by: { $0.key < $1.key }) {
            guard let open = situation.tcpPorts(in: name, openBefore: stored?.openPorts)?.open else { continue }
            let ports = open.union(MachineRequest.webPorts).sorted()
            var firewall = firewalls[name] ?? Firewall()
            let isDue = firewall.ports != ports || firewall.settings != cloud.settings || firewall.calls.reviewAt <= now
            guard isDue, firewall.calls.mayBegin(at: now) else { continue }
            firewall.ports = ports
            firewall.settings = cloud.settings
            firewall.calls.isUnderWay = true
            firewalls[name] = firewall
            calls.append(PublicAddressCall(cloud: name, action: .setPorts(ports)))
        }
        return calls
    }

    private mutating func addressAction(among ingressNodes: [PublicIngressNodes.IngressNode], at now: Duration)
        -> PublicAddressCall.Action?
    {
        guard addressCalls.mayBegin(at: now) else { return nil }
        guard let address, now < addressCalls.reviewAt else { return .findAddress }
        let holder = ingressNodes.first { $0.machine.id != nil && $0.machine.id == address.machineID }
        holderDownSince = holder?.isServing == false ? holderDownSince ?? now : nil
        let isHolderDown = holderDownSince.map { now - $0 >= Self.grace } ?? false
        guard holder?.isStaying != true || isHolderDown else {
            addressCalls.succeed()
            return nil
        }
        // The holder gets ACME's challenges and the creator's SSH, so it must not be a worker.
        let serving = ingressNodes.filter {
            $0.hasRoutes && $0.machine.template.mayVote && $0.machine.state != .deleting
        }
        let staying = serving.filter(\.isStaying)
        let candidates = (staying.isEmpty && holder?.isServing != true ? serving : staying).compactMap(\.machine.id)
        guard !candidates.isEmpty else { return nil }
        // The cloud may refuse one machine and take the next.
        return .moveAddress(machineID: candidates[addressCalls.failures % candidates.count])
    }

    /// Takes the answer to a call.
    package mutating func hear(_ answer: PublicAddressCall.Answer, to call: PublicAddressCall, at now: Duration) {
        if case .setPorts = call.action { return hear(answer, aboutFirewallOf: call.cloud, at: now) }
        addressCalls.isUnderWay = false
        switch (call.action, answer) {
        case (_, .failed(let error)):
            addressCalls.fail(error, at: now)
            addressCalls.reviewAt = now
        case (.moveAddress(let id), _):
            address?.machineID = id
            holderDownSince = nil
            addressCalls.reviewAt = now + .seconds(10)
        case (_, .address(let found?)):
            address = found
            addressCalls.reviewAt = now + .seconds(60)
        default:
            address?.machineID = nil
            let advice = "somebody has released it; allocate another with the cluster's tag, and change DNS"
            addressCalls.fail(CloudError(.refused, detail: "the cluster has no address", advice: advice), at: now)
        }
    }

    private mutating func hear(_ answer: PublicAddressCall.Answer, aboutFirewallOf cloud: String, at now: Duration) {
        guard var firewall = firewalls[cloud] else { return }
        firewall.calls.isUnderWay = false
        firewall.calls.reviewAt = now + .seconds(300)
        if case .failed(let error) = answer {
            firewall.calls.fail(error, at: now)
            firewall.ports = nil
        } else {
            firewall.calls.succeed()
        }
        firewalls[cloud] = firewall
    }

    /// Returns the record that should replace the stored one; nil if the cluster cannot be reached from outside.
    package func entrance(for situation: PublicIngressNodes, stored: PublicAddress?) -> PublicAddress? {
        guard stored?.servers == nil else { return stored }
        let advertised = situation.advertised.map(\.machine)
        guard let cloudName = situation.address?.cloud ?? advertised.first?.cloud else {
            return situation.doors.isEmpty ? nil : stored
        }
        // Without the cloud's record, keep the stored one. Otherwise the web UI would lose the limit of `allow-from`.
        guard let cloud = situation.clouds[cloudName] else { return stored }
        var entrance = PublicAddress(
            addresses: advertised.compactMap { $0.publicAddress ?? $0.address }, isLasting: false)
        if let own = situation.address {
            entrance = PublicAddress(
                addresses: address.map { [$0.ip] } ?? stored?.addresses ?? [own.ip], isLasting: true)
            let holder = address?.machineID.flatMap { id in situation.doors.first { $0.machine.id == id } }
            entrance.holder = address == nil ? stored?.holder : holder?.machine.name
        }
        let ranges = (cloud.settings["allow-from"] ?? "").split { $0 == "," || $0.isWhitespace }.map(String.init)
        entrance.allowFrom = ranges.isEmpty ? nil : ranges
        let clouds = Set(situation.doors.map(\.machine.cloud)).sorted()
        let ports = clouds.compactMap { situation.tcpPorts(in: $0, openBefore: stored?.openPorts) }
        let closed = Set(ports.flatMap(\.closed))
        let open = ports.isEmpty ? stored?.openPorts ?? [] : Set(ports.flatMap(\.open)).subtracting(closed).sorted()
        entrance.openPorts = open.isEmpty ? nil : open
        entrance.closedPorts = closed.isEmpty ? nil : closed.sorted()
        // A failure is recorded only when it repeats, because a single one often passes.
        let failing = ([addressCalls] + clouds.compactMap { firewalls[$0]?.calls }).first { $0.failures > 1 }
        entrance.cloudFailure = failing?.failure?.description
        return entrance
    }
}

import CloudModel
import Controllers
import EtcdClient
import IngressModel
import IngressPlanning
import LaunchModel
import Logging
import PoolPlanning
import Scheduler
import Synchronization
import Waiting

/// Makes the calls of the ``PublicAddressPlanner``, and stores its record. It works beside the pools, so neither waits for the other.
actor PublicAddressController {
    private struct Round {
        var doors: PublicIngressNodes
        var records: CloudView
    }

    private let leading: Leading
    private let caller: PoolCaller
    private let logger: Logger
    private let start = ContinuousClock.now
    private let newest = Mutex<Round?>(nil)
    private let wake = Wakeup()

    private var planner = PublicAddressPlanner()
    /// Only the leader writes the record, so it is read once, and again after a write whose result is unknown.
    private var stored: (json: [UInt8]?, value: PublicAddress?)?

    init(_ leading: Leading, _ caller: PoolCaller, logger: Logger) {
        self.leading = leading
        self.caller = caller
        self.logger = logger
    }

    /// Asks for a round on these facts. The view is nil in a cluster without machines.
    nonisolated func consider(_ records: CloudView, _ view: ClusterView?) {
        let ingressNodes = records.machines.values.filter { $0.template.isPublic == true }.map { machine in
            PublicIngressNodes.IngressNode(machine, status: view?.statusOfLiveIngressNode(machine.name))
        }
        let situation = PublicIngressNodes(ingressNodes, address: records.address, clouds: records.clouds)
        newest.withLock { $0 = Round(doors: situation, records: records) }
        wake.signal()
    }

    /// Works until its task is cancelled.
    func run() async {
        await withDiscardingTaskGroup { group in
            let loop = leading.controllers.loop(.publicAddress, wakeup: wake, retries: .seconds(1) ... .seconds(4))
            await loop.run(first: .atChange) {
                guard let round = newest.withLock({ $0 }) else { return .atChange }
                do {
                    let old = try await read()
                    for call in planner.calls(for: round.doors, stored: old, at: start.duration(to: .now)) {
                        group.addTask { await self.perform(call, round.records) }
                    }
                    try await replace(old, by: planner.entrance(for: round.doors, stored: old))
                } catch {
                    stored = nil
                    throw error
                }
                return .atChange
            }
        }
    }

    private func perform(_ call: PublicAddressCall, _ records: CloudView) async {
        let answer = await caller.perform(call, records)
        planner.hear(answer, to: call, at: start.duration(to: .now))
    }

    private func read() async throws -> PublicAddress? {
        if stored == nil {
            let json = try await leading.client.get(.key(HostKeys.entrance)).first?.value
            stored = (json, json.flatMap { try? PublicAddress(json: $0) })
        }
        return stored?.value
    }

    private func replace(_ old: PublicAddress?, by new: PublicAddress?) async throws {
        let key = HostKeys.entrance
        guard new != old else { return }
        let json = new?.json(keepingUnknownFieldsOf: stored?.json)
        let write = Transaction.if(leading.condition).then(json.map { .put(key, $0) } ?? .delete(.key(key)))
        guard try await leading.client.commit(write, timeout: .seconds(5), mayRepeat: true).succeeded else { return }
        stored = (json, new)
        if let holder = new?.holder, holder != old?.holder {
            logger.info("the cluster's address leads to an ingress node", metadata: ["machine": "\(holder)"])
        }
        if let failure = new?.cloudFailure, old?.cloudFailure == nil {
            logger.warning("cannot keep the address or the firewall of the ingress nodes: \(failure)")
        }
    }
}

extension ClusterView {
    fileprivate func statusOfLiveIngressNode(_ node: String) -> IngressStatus? {
        alive[node] != nil && admissions.admits(node) ? doors[node]?.value : nil
    }
}

import BackupBucket
import Containers
import Glibc
import HostPort
import LaunchModel
import LocalNode
import Synchronization
import Waiting

/// The parts of a full check that a node makes only on request: a real container, the bucket, and its owner's rules for ports.
final class NodeExamination: Sendable {
    private struct Tests {
        var isRunning = false
        var last: ContainerTest?
        var lastEndedAt = ContinuousClock.now
        /// A caller has left before the running or the last test ended.
        var isOwed = false
    }

    /// A gateway's client waits 30 s for the whole check.
    private static let patience = Duration.seconds(15)
    private static let longestOwed = Duration.seconds(120)

    private let context: NodeContext
    private let container: TestContainer?
    private let firewall: NodeFirewall?
    private let tests = Mutex(Tests())

    init(_ context: NodeContext, parts: [any AgentService], engine: ContainerEngine?) {
        self.context = context
        // A developer's machine gets no bridge that no application has asked for.
        let usesBridge = geteuid() == 0 && !HostAndPort.isLoopback(context.configuration.advertiseHost)
        container = engine.map { TestContainer(context, engine: $0, usesBridge: usesBridge) }
        firewall = parts.compactMap { $0 as? NodeFirewall }.first
    }

    /// Callers share one test, which outlasts them so that it always removes its container. Returns nil without an engine.
    func testContainer() async -> ContainerTest? {
        guard let container else { return nil }
        let begins = tests.withLock { tests -> Bool in
            let hasAnswer = tests.isOwed && ContinuousClock.now - tests.lastEndedAt < Self.longestOwed
            guard !tests.isRunning, !hasAnswer else { return false }
            tests.isRunning = true
            return true
        }
        if begins { Task { self.note(await container.run()) } }
        _ = try? await poll(every: .milliseconds(100), atMost: Self.patience) { tests.withLock { !$0.isRunning } }
        return tests.withLock { tests -> ContainerTest? in
            tests.isOwed = tests.isRunning
            return tests.isRunning ? ContainerTest(.unfinished) : tests.last
        }
    }

    private func note(_ result: ContainerTest) {
        tests.withLock { tests in
            tests.isRunning = false
            tests.last = result
            tests.lastEndedAt = .now
        }
    }

    /// Tries the cluster's bucket. Returns nil without one, and on a node that is no voter and so lacks its keys.
    func testBucket() async -> BucketTest? {
        guard context.configuration.trust?.machine.role == .voter else { return nil }
        let client = context.client
        guard let kit = try? await within(.seconds(5), { try await client.recoveryKit() }) ?? nil,
            let access = kit.bucket
        else { return nil }
        do {
            let test = try await within(Self.patience) {
                BucketTest(newestBackup: try await Bucket(access).test(key: kit.secret())?.number)
            }
            return test ?? BucketTest(failure: "no answer has come within \(Self.patience.components.seconds) s")
        } catch {
            return BucketTest(failure: "\(error)".printable(limit: 400))
        }
    }

    /// Leaves out the ports that it cannot judge, or not in time.
    func judge(_ places: [PortVerdict.Place]) async -> [PortVerdict] {
        guard let firewall else { return [] }
        let deadline = ContinuousClock.now + Self.patience
        var verdicts: [PortVerdict] = []
        for place in places.prefix(PortVerdict.mostPorts) where (1...65_535).contains(place.port.number) {
            guard ContinuousClock.now < deadline else { break }
            guard let exposure = try? await firewall.exposure(of: place.port, at: place.address) else { continue }
            let state: PortVerdict.State =
                switch exposure {
                case .open: .open
                case .limited: .limited
                case .closed(_, let isCertain): isCertain ? .closed : .unknown
                }
            verdicts.append(PortVerdict(place, state, rule: exposure.rule?.description))
        }
        return verdicts
    }
}

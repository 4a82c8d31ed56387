import GRPC
import NIOConcurrencyHelpers
import NIOCore
import Replica
import Synchronization
import TrustService
import V2API

/// The routers of all event loops, in the order in which the server made them: the way back for answers.
final class LoopRouters: LoopOutlet {
    private struct Slot {
        let router: NIOLoopBound<CallRouter>
        let batches = BatchCount()
    }

    /// Batches on their way to one loop.
    private final class BatchCount: Sendable {
        let underWay = Atomic<Int>(0)
    }

    private let slots = NIOLockedValueBox<[Slot]>([])
    let loopCount: Int
    /// Set while the server runs. It holds the routers, so it must not stay here after that.
    let server = NIOLockedValueBox<RPCServer?>(nil)

    /// - Parameter count: how many loops there are; each gets its router by ``add(on:member:authority:v2:)``
    ///   before the first batch is delivered.
    init(count: Int) {
        precondition(count < CallID.publisherLoop, "a call's id has room for \(CallID.publisherLoop) loops")
        loopCount = count
    }

    /// Makes the router of one loop. Called on that loop.
    func add(on eventLoop: any EventLoop, member: MemberPort, authority: TrustAuthority?, v2: V2Service?) -> CallRouter
    {
        slots.withLockedValue { slots in
            let router = CallRouter(PendingCalls(loop: slots.count, member: member, authority: authority), v2: v2)
            slots.append(Slot(router: NIOLoopBound(router, eventLoop: eventLoop)))
            return router
        }
    }

    func deliver(_ batch: LoopBatch, toLoop loop: Int) {
        let slot = slots.withLockedValue { $0[loop] }
        let router = slot.router
        // Deliver at once during an inline write, unless that would overtake an earlier batch.
        if router.eventLoop.inEventLoop, router.value.calls.isWritingInline,
            slot.batches.underWay.load(ordering: .acquiring) == 0
        {
            return router.value.deliver(batch)
        }
        slot.batches.underWay.add(1, ordering: .relaxed)
        router.eventLoop.execute {
            router.value.deliver(batch)
            slot.batches.underWay.subtract(1, ordering: .releasing)
        }
    }

    func cutConnections(of loop: any EventLoop) { server.withLockedValue { $0 }?.cutConnections(of: loop) }

    /// Lets each loop look for calls that have waited too long, a few times a second.
    func startSweeping() {
        for router in slots.withLockedValue({ $0.map(\.router) }) {
            router.eventLoop.scheduleRepeatedTask(initialDelay: .milliseconds(250), delay: .milliseconds(250)) { _ in
                router.value.sweep(now: monotonicNanoseconds())
            }
        }
    }

    /// Ends all streams, so that the server can close its connections. Reads and writes get `grace` for their answers.
    func endStreams(otherCallsAfter grace: TimeAmount) async {
        for router in slots.withLockedValue({ $0.map(\.router) }) {
            try? await router.eventLoop.submit { router.value.endStreams() }.get()
            router.eventLoop.scheduleTask(in: grace) { router.value.finishAll() }
        }
    }

    /// Ends whatever still waits for the member.
    func finishAll() async {
        server.withLockedValue { $0 = nil }
        for router in slots.withLockedValue({ $0.map(\.router) }) {
            try? await router.eventLoop.submit { router.value.finishAll() }.get()
        }
    }
}

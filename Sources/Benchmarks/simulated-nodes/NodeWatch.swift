import EtcdAPI
import EtcdClient
import Foundation
import GRPC
import NIOCore

/// A node's watches on one stream. It resumes them on each new connection, and asks for their progress as a proxy does.
final class NodeWatch {
    private static let progressInterval = TimeAmount.seconds(30)

    private let store: NodeStore
    /// The index is the watch's id less one.
    private var watches: [Etcdserverpb_WatchCreateRequest] = []
    private var receive: (Mvccpb_Event) -> Void = { _ in }
    private var stream: RPCRelayStream?
    private var confirmed = 0
    /// The number of streams that were opened.
    private(set) var streams = 0

    init(_ store: NodeStore) { self.store = store }

    /// Whether the voter has confirmed all watches.
    var isStanding: Bool { stream != nil && confirmed == watches.count }

    func follow(_ ranges: [KeyRange], from revision: Int64, receive: @escaping (Mvccpb_Event) -> Void) {
        watches = zip(ranges, Int64(1)...).map { range, id in
            .with {
                $0.key = Data(range.key)
                $0.rangeEnd = Data(range.end)
                $0.startRevision = revision
                $0.watchID = id
            }
        }
        self.receive = receive
        store.proxy.onLinkChanged = { [self] in open() }
        open()
        scheduleProgress()
    }

    private func open() {
        stream?.cancel()
        confirmed = 0
        stream = store.proxy.openWatchStream { [self] event in
            switch event {
            case .message(let bytes): if let answer: Etcdserverpb_WatchResponse = store.decode(bytes) { handle(answer) }
            case .end:
                stream = nil
                store.retry { [self] in if stream == nil { open() } }
            }
        }
        if stream != nil { streams += 1 }
        for watch in watches { send(.with { $0.createRequest = watch }) }
    }

    private func send(_ request: Etcdserverpb_WatchRequest) { stream?.send(ByteBuffer(encoding: request)) }

    private func scheduleProgress() {
        store.schedule(at: .now() + Self.progressInterval) { [self] in
            if isStanding { send(.with { $0.progressRequest = .init() }) }
            scheduleProgress()
        }
    }

    private func handle(_ answer: Etcdserverpb_WatchResponse) {
        if answer.canceled { return store.fail("the store has ended its watch: \(answer.cancelReason)") }
        if answer.created {
            confirmed += 1
            return
        }
        // An answer about progress has the id -1, and speaks for all watches.
        let revision = answer.events.last?.kv.modRevision ?? answer.header.revision
        for index in watches.indices where answer.watchID == -1 || answer.watchID == watches[index].watchID {
            watches[index].startRevision = max(watches[index].startRevision, revision + 1)
        }
        answer.events.forEach(receive)
    }
}

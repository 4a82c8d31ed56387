import EtcdAPI
import MemberRuntime
import NIOCore
import Replica

@testable import StoreSimulation

/// One `Watch` call at a simulated member, with any number of watches.
final class WatchStream {
    private struct Watch {
        /// Its number in the store's simulation.
        let serial: Int
        /// The id that the client knows.
        let id: Int64
        /// nil until the member has created it.
        var handle: WatchID?
        var isCancelled = false
    }

    /// The numbers of the fields of a `WatchResponse`.
    private enum Field: UInt8 {
        case watchID = 2
        case created, canceled, compactRevision
        case events = 11
    }

    private let call: ServerCall
    private let front: MemberFront
    private var watches: [Watch] = []
    private var nextID: Int64 = 0
    /// A request for progress waits until all earlier watches exist.
    private var owesProgress = false

    init(_ call: ServerCall, at front: MemberFront) {
        self.call = call
        self.front = front
    }

    func begin() {
        call.onMessage = { [self] message in
            switch (try? decode(Etcdserverpb_WatchRequest.self, message))?.requestUnion {
            case .createRequest(let request): create(request)
            case .cancelRequest(let request): cancel { $0.id == request.watchID }
            case .progressRequest: owesProgress = true
            case nil: call.fail(.malformed)
            }
            askForProgress()
        }
        call.onEnd = { [self] in cancel { _ in true } }
    }

    private func post(_ operation: StoreSimulation.WatchOperation) {
        if front.isListening { front.life.post(.watch(operation)) }
    }

    private func create(_ request: Etcdserverpb_WatchCreateRequest) {
        let serial = front.store.nextNumber()
        while watches.contains(where: { $0.id == nextID }) { nextID += 1 }
        watches.append(Watch(serial: serial, id: request.watchID != 0 ? request.watchID : nextID))
        nextID += 1
        front.store.watchStreams[serial] = self
        let watch = WatchRequest(
            key: Array(request.key), rangeEnd: Array(request.rangeEnd), startRevision: request.startRevision,
            noPut: request.filters.contains(.noput), noDelete: request.filters.contains(.nodelete),
            previousKV: request.prevKv, progressNotify: request.progressNotify)
        post(.create(WatchOwner(client: SimulatedCluster.outsideClient, serial: serial), watch))
    }

    /// A watch that is still being created ends right after that.
    private func cancel(where isChosen: (Watch) -> Bool) {
        for index in watches.indices.reversed() where isChosen(watches[index]) {
            guard let handle = watches[index].handle else {
                watches[index].isCancelled = true
                continue
            }
            let watch = watches.remove(at: index)
            post(.cancel(handle))
            front.store.watchStreams[watch.serial] = nil
            send(to: watch.id, revision: front.life.apply.store.revision, [(.canceled, 1)])
        }
    }

    private func askForProgress() {
        let handles = watches.compactMap(\.handle)
        guard owesProgress, handles.count == watches.count, let first = handles.first else { return }
        owesProgress = false
        post(.progress(first, behind: handles))
    }

    // MARK: From the member

    func created(_ serial: Int, _ outcome: Result<WatchID, StoreError>, revision: Int64) {
        guard let index = watches.firstIndex(where: { $0.serial == serial }) else { return }
        guard case .success(let handle) = outcome else { preconditionFailure("a watch was refused: \(outcome)") }
        watches[index].handle = handle
        send(to: watches[index].id, revision: revision, [(.created, 1)])
        cancel { $0.serial == serial && $0.isCancelled }
        askForProgress()
    }

    func deliver(_ delivery: WatchDelivery, to serial: Int) {
        guard let id = watches.first(where: { $0.serial == serial })?.id else { return }
        switch delivery.content {
        case .events(let events): send(to: id, revision: delivery.revision, events: events)
        case .compacted(let revision):
            watches.removeAll { $0.serial == serial }
            send(to: id, revision: 0, [(.canceled, 1), (.compactRevision, revision)])
        }
    }

    /// - Parameter serial: nil for all watches of the call.
    func tellProgress(of serial: Int?, revision: Int64) {
        send(to: watches.first { $0.serial == serial }?.id ?? -1, revision: revision)
    }

    private func send(to id: Int64, revision: Int64, _ fields: [(Field, Int64)] = [], events: [[UInt8]] = []) {
        var message = ByteBuffer()
        front.header(revision: revision).write(into: &message)
        for (field, value) in [(.watchID, id)] + fields {
            message.writeVarintField(field.rawValue, UInt64(bitPattern: value))
        }
        for event in events { message.writeBytesField(Field.events.rawValue, event) }
        call.send(message)
    }
}

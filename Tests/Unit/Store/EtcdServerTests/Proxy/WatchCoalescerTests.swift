import EtcdAPI
import Foundation
import NIOCore
import SeededRandom
import Testing

@testable import Proxy

/// A coalescer between clients and a model of a member. Revision n writes the key n % 3, and each message waits
/// until a step moves it.
private final class WatchWorld {
    var revision: Int64 = 1
    var slowClients: Set<Int> = []
    var notices: [Int: [WatchNotice]] = [:]
    var dropsProgress = false
    var compacted: Int64 = 0
    private(set) var memberWatches: [Int64: (key: UInt8, next: Int64)] = [:]
    private var requests: [Etcdserverpb_WatchRequest] = []
    private var answers: [Etcdserverpb_WatchResponse] = []
    private var progressBehind: [Int64]?
    lazy var coalescer = WatchCoalescer<Int> { [unowned self] client, notice in
        notices[client, default: []].append(notice)
        return !slowClients.contains(client)
    }

    init() { changeMember() }

    func changeMember(trustsProgress: Bool = true) {
        (memberWatches, requests, answers, progressBehind) = ([:], [], [], nil)
        coalescer.disconnect()
        coalescer.connect(trustsProgress: trustsProgress) { [unowned self] in requests.append($0) }
    }

    func watch(_ key: UInt8, from start: Int64 = 0, by client: Int) {
        var request = Etcdserverpb_WatchRequest()
        request.createRequest.key = Data([key])
        request.createRequest.startRevision = start
        coalescer.handle(request, from: client)
    }

    private func answer(_ id: Int64, _ fill: (inout Etcdserverpb_WatchResponse) -> Void = { _ in }) {
        var answer = Etcdserverpb_WatchResponse()
        answer.header.revision = revision
        answer.watchID = id
        fill(&answer)
        answers.append(answer)
    }

    func serveRequest() {
        switch requests.isEmpty ? nil : requests.removeFirst().requestUnion {
        case .createRequest(let create):
            let start = create.startRevision == 0 ? revision + 1 : create.startRevision
            memberWatches[create.watchID] = (create.key[0], start)
            answer(create.watchID) { $0.created = true }
        case .cancelRequest(let cancel):
            if memberWatches.removeValue(forKey: cancel.watchID) != nil {
                answer(cancel.watchID) { $0.canceled = true }
            }
        case .progressRequest: if !dropsProgress { progressBehind = Array(memberWatches.keys) }
        case nil: break
        }
        if progressBehind?.allSatisfy({ memberWatches[$0]?.next ?? revision + 1 == revision + 1 }) == true {
            progressBehind = nil
            answer(-1)
        }
    }

    func sendEvents(of id: Int64, revisions: Int64) {
        guard let (key, next) = memberWatches[id], next <= revision else { return }
        if next < compacted {
            memberWatches[id] = nil
            return answer(id) { ($0.canceled, $0.compactRevision) = (true, compacted) }
        }
        let last = min(revision, next + revisions)
        memberWatches[id]?.next = last + 1
        let events = (next...last).filter { $0 % 3 == key }.map { n in Mvccpb_Event.with { $0.kv.modRevision = n } }
        if !events.isEmpty { answer(id) { $0.events = events } }
    }

    func passAnswer() { if !answers.isEmpty { coalescer.receive(answers.removeFirst()) } }

    func settle() {
        repeat {
            passAnswer()
            for id in memberWatches.keys { sendEvents(of: id, revisions: revision) }
            serveRequest()
        } while !requests.isEmpty || !answers.isEmpty
    }

    func revisions(of client: Int, watch: Int = 0) -> [Int64] {
        notices[client, default: []].filter { $0.head.watchID == watch }.flatMap(\.events).map(\.revision)
    }
}

@Suite struct WatchCoalescerTests {
    @Test(arguments: 0..<100 as Range<UInt64>)
    func everyWatchGetsEachEventOnceAndOneFeedIsLeftForEachRange(seed: UInt64) {
        var random = SplitMix64(seed: seed)
        let world = WatchWorld()
        var asked: [Int: [(key: UInt8, start: Int64)]] = [:]
        for _ in 0..<1500 {
            let client = Int.random(in: 0..<4, using: &random)
            switch Int.random(in: 0..<200, using: &random) {
            case 0: world.changeMember()
            case 1: world.slowClients.insert(client)
            case 2..<6:
                world.slowClients.remove(client)
                world.coalescer.resume(client)
            case 6..<9:
                let key = UInt8.random(in: 0..<3, using: &random)
                let start = Bool.random(using: &random) ? 0 : Int64.random(in: 1...world.revision + 9, using: &random)
                asked[client, default: []].append((key, start))
                world.watch(key, from: start, by: client)
            case 9..<14: world.coalescer.refreshProgress()
            case 14..<18: world.dropsProgress = client == 0
            case 18..<22: world.coalescer.handle(.with { $0.progressRequest = .init() }, from: client)
            case 22..<32: world.revision += 1
            case 32..<80: world.serveRequest()
            case 80..<140: world.passAnswer()
            default:
                let id = world.memberWatches.keys.sorted().randomElement(using: &random)
                world.sendEvents(of: id ?? 0, revisions: 12)
            }
        }
        (world.slowClients, world.dropsProgress) = ([], false)
        for client in asked.keys { world.coalescer.resume(client) }
        world.coalescer.refreshProgress()
        world.settle()

        for (client, watches) in asked {
            let notices = world.notices[client, default: []]
            let created = notices.filter(\.head.created).map(\.head.header.revision)
            #expect(created.count == watches.count)
            for (id, (watch, createdAt)) in zip(watches, created).enumerated() {
                let owed = stride(from: watch.start == 0 ? createdAt + 1 : watch.start, through: world.revision, by: 1)
                #expect(world.revisions(of: client, watch: id) == owed.filter { $0 % 3 == watch.key })
            }
            // No event may follow a progress answer that had promised it.
            var promised: [Int64: Int64] = [:]
            for notice in notices {
                if notice.head.created { promised[notice.head.watchID] = 0 }
                if notice.head.watchID == -1 { promised = promised.mapValues { _ in notice.head.header.revision } }
                if let first = notice.events.first { #expect(first.revision > promised[notice.head.watchID] ?? .max) }
            }
        }
        #expect(world.memberWatches.count == Set(asked.values.joined().map(\.key)).count)
        for client in asked.keys { world.coalescer.remove(client) }
        world.settle()
        #expect(world.memberWatches.isEmpty)
    }

    @Test(arguments: [true, false])
    func aQuietWatchOutlivesACompactionOnlyByProgressThatCanBeTrusted(isTrusted: Bool) {
        let world = WatchWorld()
        world.changeMember(trustsProgress: isTrusted)
        world.watch(9, by: 0)
        world.settle()
        world.revision = 50
        world.coalescer.refreshProgress()
        world.settle()
        world.compacted = 40
        world.changeMember()
        world.settle()
        #expect(world.notices[0]?.map(\.head.compactRevision) == (isTrusted ? [0] : [0, 40]))
    }

    @Test func aCompactionEndsOnlyTheWatchesOfAFeedThatNeedRemovedRevisions() {
        let world = WatchWorld()
        world.watch(0, by: 0)
        world.watch(0, from: 45, by: 1)
        world.settle()
        #expect(world.memberWatches.count == 1)
        (world.revision, world.compacted) = (50, 40)
        world.settle()
        #expect(world.notices[0]?.last?.head.compactRevision == 40)
        #expect(world.revisions(of: 1) == [45, 48])
    }
}

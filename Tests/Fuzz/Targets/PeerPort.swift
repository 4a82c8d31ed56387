import Logging
import NIOCore
import NIOEmbedded
import Raft

@testable import MemberRuntime
@testable import Transport

/// Fuzzes the traffic between members.
extension FuzzTarget {
    static let peerPort = [peer, peerMessages, consensus]

    /// A listener's connection. Pieces are sent as frames with a right checksum, their first byte being the kind; the rest of
    /// the input as it is.
    private static let peer = FuzzTarget(name: "peer", mutations: 1_500) { bytes in
        let eventLoop = EmbeddedEventLoop()
        let transport = PeerTransport(
            identity: .init(clusterID: 7, memberID: MemberID(2)), group: eventLoop,
            logger: Logger(label: "fuzz") { _ in SwiftLogNoOpLogHandler() }, delegate: NoDelegate())
        // Each transport starts threads, and a long run would use up the machine's.
        defer {
            try? transport.snapshotThreads.syncShutdownGracefully()
            try? eventLoop.syncShutdownGracefully()
        }
        let channel = EmbeddedChannel(handler: InboundHandler(transport), loop: eventLoop)
        try channel.connect(to: SocketAddress(ipAddress: "127.0.0.1", port: 1)).wait()
        var pieces = Pieces(bytes)
        let kind = pieces.byte()
        var buffer = ByteBuffer()
        // (A snapshot's connection has a thread of its own, which an embedded channel does not bear.)
        if kind & 1 == 0 {
            Hello(clusterID: 7, from: MemberID(1), to: MemberID(2), kind: .stream).encode(into: &buffer)
            for _ in 0..<kind >> 1 where !pieces.isEmpty {
                let payload = pieces.piece()
                guard let kind = payload.first.flatMap(Frame.Kind.init) else { continue }
                Frame.write(kind, into: &buffer) { $0.writeBytes(payload.dropFirst()) }
            }
        }
        let rest = pieces.remainder()
        let snapshotKinds = [ConnectionKind.snapshot, .resumableSnapshot].map(\.rawValue)
        if kind & 1 == 1, let hello = try? hello(rest), snapshotKinds.contains(hello.kind) { return }
        buffer.writeBytes(rest)
        try channel.writeInbound(buffer)
        eventLoop.run()
        channel.close(promise: nil)
        eventLoop.run()
    }

    private static func hello(_ bytes: [UInt8]) throws -> Hello? {
        var buffer = ByteBuffer(bytes: bytes)
        return try Hello.decode(&buffer)
    }

    /// The payloads of frames, and the dialler's side.
    private static let peerMessages = FuzzTarget(name: "peer-messages") { bytes in
        let buffer = ByteBuffer(bytes: bytes)
        if let message = try? MessageCodec.decode(buffer) {
            var again = ByteBuffer()
            MessageCodec.encode(message, into: &again)
            try expect(again == buffer, "a message has one form")
        }
        if let report = try? ClusterReport(decoding: buffer) {
            var again = ByteBuffer()
            report.encode(into: &again)
            try expect((try? ClusterReport(decoding: again)) == report, "a report survives its encoding")
        }
        var greeting = buffer
        _ = try? Welcome.decode(&greeting)
        if let question = LeaderQuestion(decoding: bytes) {
            try expect(LeaderQuestion(decoding: question.encoded()) == question, "a question survives its encoding")
        }
        _ = LeaderAnswer(decoding: bytes)
    }

    /// Messages to a member, one after the other. Each piece is one; an empty one lets time pass.
    private static let consensus = FuzzTarget(name: "consensus") { bytes in
        var pieces = Pieces(bytes)
        let kind = pieces.byte()
        var node = try RaftNode(
            RaftConfiguration(id: MemberID(1), preVote: kind & 1 == 0, checkQuorum: kind & 2 == 0, randomSeed: 1),
            InitialState(configuration: ConfState(voters: [1, 2, 3].map(MemberID.init))))
        if kind & 4 == 4 { try? node.campaign() }
        while !pieces.isEmpty {
            let piece = pieces.piece()
            if piece.isEmpty {
                for _ in 0..<10 { node.tick() }
            } else if let message = try? MessageCodec.decode(ByteBuffer(bytes: piece)) {
                try? node.step(message)
            }
            let ready = node.takeReady()
            if let snapshot = ready.snapshot { node.snapshotInstalled(index: snapshot.index) }
            if let last = ready.entriesToAppend.last { node.appended(term: last.term, index: last.index) }
            for own in ready.messagesAfterAppend where own.to == MemberID(1) { try? node.step(own) }
            for entry in ready.committed {
                if let change = try ConfChangeV2(entry) { _ = node.applyConfChange(change) }
                node.applied(upTo: entry.index)
            }
        }
    }
}

private struct NoDelegate: PeerTransportDelegate {
    func received(_ messages: [PeerMessage], from member: MemberID, load: Backlog.Load) {}
    func peerConnected(_ member: MemberID) {}
    func peerUnreachable(_ member: MemberID) {}
    func peerGone(_ member: MemberID) {}
    func answer(query: ClusterQuery) -> ClusterReport? { ClusterReport(clusterID: 7, members: []) }
    func beginSnapshot(_ message: Message, from member: MemberID) -> (any SnapshotSink)? { nil }
}

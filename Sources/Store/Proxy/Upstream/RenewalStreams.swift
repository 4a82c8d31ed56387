import GRPC
import NIOCore

/// The keep-alive streams that stay open on one link between two background renewals of a lease.
///
/// A member serves the first request of such a stream at once. It lets later ones wait up to a quarter of a second, so
/// that the renewals of all nodes share a round of the quorum. A renewal that follows a failure has a new stream, and
/// so never waits.
final class RenewalStreams {
    /// A renewal's request and metadata.
    struct Key: Hashable {
        let request: ByteBuffer
        let metadata: CallMetadata
    }

    /// A stream that serves one renewal after the other.
    final class Stream {
        fileprivate(set) var relay: RPCRelayStream?
        fileprivate let key: Key
        fileprivate var receiver: ((RPCRelayStream.Event) -> Void)?
        fileprivate var leaseEnd = NIODeadline.distantPast

        fileprivate init(_ key: Key) { self.key = key }
    }

    /// A shorter lease has no time to spare for the member's wait.
    private static let shortestLeaseSeconds: Int64 = 6
    /// No stream is kept for longer without a renewal.
    private static let longestLeaseSeconds: Int64 = 3_600
    /// A node has two leases of its own. The limit leaves the member's streams to the other clients.
    private static let mostIdle = 8

    private let client: RPCClient
    private var idle: [Key: Stream] = [:]

    init(_ client: RPCClient) { self.client = client }

    /// Returns the stream of the lease's last renewal, or a new one. Its `relay` is nil if the connection is closed.
    func stream(for key: Key, receiver: @escaping (RPCRelayStream.Event) -> Void) -> Stream {
        let stream = idle.removeValue(forKey: key) ?? open(key)
        stream.receiver = receiver
        return stream
    }

    /// Takes back a stream that has brought its answer, and keeps it open if that is of use.
    func release(_ stream: Stream, answer: ByteBuffer) {
        stream.receiver = nil
        let now = NIODeadline.now()
        for unused in idle.values where unused.leaseEnd < now { idle.removeValue(forKey: unused.key)?.relay?.finish() }
        let seconds = answer.integerField(3)
        // etcd and older members add no note. They gain nothing by an open stream.
        guard answer.integerField(RenewalNote.crowdField) > 0, seconds >= Self.shortestLeaseSeconds,
            idle.count < Self.mostIdle, idle[stream.key] == nil
        else {
            stream.relay?.finish()
            return
        }
        stream.leaseEnd = now + .seconds(min(seconds, Self.longestLeaseSeconds))
        idle[stream.key] = stream
    }

    private func open(_ key: Key) -> Stream {
        let stream = Stream(key)
        // The relay drops this closure when the call ends or is cancelled, which frees the stream.
        stream.relay = client.relay(path: ProxyMethod.renewal.rpc.path, metadata: key.metadata.fields) {
            [weak self] event in
            if case .end = event, self?.idle[key] === stream { self?.idle[key] = nil }
            stream.receiver?(event)
        }
        return stream
    }
}

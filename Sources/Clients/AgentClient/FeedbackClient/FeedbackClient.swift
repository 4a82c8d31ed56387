import AgentAPI
import EtcdClient
import Feedback
import Foundation
import GRPC
import NIOCore
import Trust

/// # FeedbackClient: a subscription to one agent's feedback
///
/// The agent sends changes, timed by its own clock. The client hands out whole frames, timed by this machine's clock,
/// so a caller can compare frames of several nodes with each other and with the present.
public struct FeedbackClient: Sendable {
    /// Gives the credentials for a secure cluster.
    private let store: EtcdClient
    public var node: String
    /// The agent's `HOST:PORT`.
    public var address: String
    /// Assemblies, `ASSEMBLY.COMPONENT`, instances or ``Sample/node``; empty for all.
    public var subjects: Set<String>
    /// Empty for all.
    public var metrics: Set<String>

    /// A followed stream ends if a response is this late or early, because a clock may have been set.
    private static let mostDriftMilliseconds: Int64 = 3_000

    public init(
        of node: String, at address: String, as store: EtcdClient, subjects: Set<String> = [],
        metrics: Set<String> = []
    ) {
        self.store = store
        self.node = node
        self.address = address
        self.subjects = subjects
        self.metrics = metrics
    }

    /// Passes the recorded frames of the recent past to `receive`, and with `follow` all new ones.
    ///
    /// - Throws: ``FeedbackError`` if the stream breaks, which a follower answers by calling again; or the error of `receive`.
    public func read(lastMilliseconds: Int64, follow: Bool, receive: (Frame) async throws -> Void) async throws {
        var request = Megam_FeedbackRequest()
        request.subjects = Array(subjects)
        request.metrics = Array(metrics)
        request.since = -max(0, lastMilliseconds)
        request.follow = follow
        do {
            let client = try await connect()
            defer { Task { await client.close() } }
            let stream = client.stream(path: AgentMethod.feedback)
            stream.send(try request.serializedBytes() as [UInt8])
            stream.finish()
            try await read(stream, follow: follow, receive: receive)
        } catch let error as RPCError {
            try Task.checkCancellation()
            throw FeedbackError(description: error.message)
        }
    }

    private func connect() async throws -> RPCClient {
        guard let endpoint = try? EtcdEndpoint(address) else {
            throw FeedbackError(description: "\"\(address)\" is no address")
        }
        var options = RPCClientOptions()
        options.keepaliveInterval = .seconds(6)
        options.maxReceiveBytes = 64 << 20
        return try await store.connect(toAgentOf: node, at: endpoint, timeout: .seconds(5), options: options)
    }

    private func read(_ stream: RPCClientStream, follow: Bool, receive: (Frame) async throws -> Void) async throws {
        var samples: [String: Sample] = [:]
        var firstShift: Int64?
        for try await message in stream.messages {
            let now = Int64(Date().timeIntervalSince1970 * 1_000)
            guard let response = try? Megam_FeedbackResponse(serializedBytes: Array(message.readableBytesView)),
                response.hasSoundTimes
            else { throw FeedbackError(description: "its answer cannot be read") }
            let shift = firstShift ?? now - response.now
            firstShift = shift
            guard !follow || abs(now - response.now - shift) <= Self.mostDriftMilliseconds else {
                throw FeedbackError(description: "its answers come late, or a clock was set")
            }
            for frame in response.frames {
                if frame.whole { samples = [:] }
                for instance in frame.ended { samples[instance] = nil }
                for sample in frame.samples {
                    samples[sample.instance] = Sample(
                        token: sample.token, startedAt: sample.startedAt + shift, sample.metrics)
                }
                try await receive(
                    Frame(time: frame.time + shift, spanMilliseconds: frame.spanMilliseconds, samples: samples))
            }
        }
    }
}

/// Says why an agent gives no feedback.
public struct FeedbackError: Error, Sendable, CustomStringConvertible {
    public var description: String
}

extension Megam_FeedbackResponse {
    fileprivate var hasSoundTimes: Bool {
        let isSound: (Int64) -> Bool = Frame.soundTimes.contains
        return isSound(now)
            && frames.allSatisfy {
                isSound($0.time) && isSound($0.spanMilliseconds) && $0.samples.allSatisfy { isSound($0.startedAt) }
            }
    }
}

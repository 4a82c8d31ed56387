import AgentAPI
import AnalyticsModel
import EtcdClient
import Foundation
import GRPC
import LaunchModel
import Logging
import NIOCore
import Retry
import Trust
import Waiting

/// Fetches one node's lines and samples, and connects again after any failure.
struct NodeFollower {
    let node: String
    let address: String
    let analytics: Analytics

    /// A restart of an agent is ordinary, so only this many failures in a row are worth a warning.
    private static let troublingFailures = 8

    /// Runs until the task is cancelled.
    func run() async {
        var failures = 0
        var pauses = BackOff(first: .milliseconds(200), longest: .seconds(3))
        while !Task.isCancelled {
            let start = ContinuousClock.now
            do { try await connectAndFollow() } catch {
                failures = start.duration(to: .now) > .seconds(30) ? 1 : failures + 1
                if failures == 1 { pauses.reset() }
                analytics.logger.log(
                    level: failures == Self.troublingFailures ? .warning : .debug, "cannot follow an agent; trying on",
                    metadata: ["node": "\(node)", "address": "\(address)", "error": "\(error)"])
            }
            analytics.newest.setReachable(false, of: node)
            try? await pauses.sleep()
        }
    }

    private func connectAndFollow() async throws {
        let endpoint = try EtcdEndpoint(address)
        var options = RPCClientOptions()
        options.keepaliveInterval = .seconds(6)
        options.maxReceiveBytes = 16 << 20
        let client = try await analytics.store.connect(
            toAgentOf: node, at: endpoint, timeout: .seconds(3), options: options)
        defer { Task { await client.close() } }
        var intake = try await LineIntake(node: node, analytics: analytics)
        try await collect(client, &intake)
    }

    private func collect(_ client: RPCClient, _ intake: inout LineIntake) async throws {
        var request = Megam_CollectRequest()
        request.node = node
        request.cluster =
            try await analytics.store.get(.key(Keys.cluster)).first.map { try ClusterIdentity(json: $0.value).id } ?? ""
        request.places = intake.bookmarks.map { instance, bookmark in
            .with {
                ($0.instance, $0.cursor, $0.origin) = (
                    instance.description, bookmark.cursor.description, bookmark.origin
                )
            }
        }
        let stream = client.stream(path: AgentMethod.collect)
        stream.send(try request.serializedBytes() as [UInt8])
        try await withThrowingTaskGroup(of: Void.self) { group in
            defer { group.cancelAll() }
            for try await message in stream.messages {
                // The first response confirms that this is the node's agent.
                if group.isEmpty {
                    analytics.newest.setReachable(true, of: node)
                    let samples = try await SampleIntake(node: node, analytics: analytics)
                    group.addTask {
                        var samples = samples
                        await samples.run(address: address)
                    }
                }
                try await intake.store(Megam_CollectResponse(serializedBytes: Array(message.readableBytesView)))
                stream.send([UInt8]())
            }
        }
    }
}

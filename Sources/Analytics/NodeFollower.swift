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
        do { try await collect(client, &intake) } catch let error as RPCError where error.code == .unimplemented {
            try await poll(client, &intake)
        }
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

    /// Asks an agent of the first release for one instance after the other, at most 20 a second. It has no samples, and
    /// too few places for a call that follows each instance.
    private func poll(_ client: RPCClient, _ intake: inout LineIntake) async throws {
        var options = GetOptions()
        options.keysOnly = true
        while await client.isConnected {
            let keys = try await analytics.store.get(.prefix(Keys.agent(node)), options: options).kvs.map {
                StoreKey(key: $0.key)
            }
            guard keys.contains(.alive(node: node)) else { throw RPCError(.unavailable, "the node is lost") }
            analytics.newest.setReachable(true, of: node)
            var instances = Set(intake.bookmarks.keys)
            for case .assignment(_, let instance) in keys { instances.insert(instance) }
            for instance in instances {
                do { try await poll(instance, client, &intake) } catch let error as RPCError
                    where error.code == .notFound
                {
                    try await intake.store(.with { $0.gone = [instance.description] })
                } catch let error as RPCError where error.code == .internal {
                    // An unreadable log must not hold up the others. The agent has logged it.
                }
                try await Task.sleep(for: .milliseconds(50))
            }
            try await Task.sleep(for: .milliseconds(500))
        }
    }

    private func poll(_ instance: InstanceID, _ client: RPCClient, _ intake: inout LineIntake) async throws {
        var request = Megam_LogsRequest()
        request.instance = instance.description
        request.cursor = Data((intake.bookmarks[instance]?.cursor.description ?? "").utf8)
        let stream = client.stream(path: AgentMethod.logs)
        defer { stream.cancel() }
        stream.send(try request.serializedBytes() as [UInt8])
        stream.finish()
        // The limit gives the other instances their turn.
        for try await message in stream.messages.prefix(64) {
            let response = try Megam_LogsResponse(serializedBytes: Array(message.readableBytesView))
            var batch = Megam_LogBatch()
            batch.end.instance = request.instance
            batch.end.cursor = String(decoding: response.cursor, as: UTF8.self)
            batch.lines = response.lines
            if let end = LogCursor(batch.end.cursor) {
                // After a run's last lines, the cursor is at the start of the next run.
                (batch.token, batch.attempt) = (end.token, end.attempt - (end.offset == 0 && !end.isOver ? 1 : 0))
            }
            try await intake.store(.with { $0.batches = [batch] })
        }
    }
}

import EtcdClient
import Foundation
import TestSupport
import Testing

@testable import MessageQueues

/// Retention, with small limits. The end-to-end tests cover claims and their failures.
@Suite struct MessageQueuesTests {
    private func withQueue(messages: Int64, _ body: (MessageQueue) async throws -> Void) async throws {
        let directory = NSTemporaryDirectory() + "/queues-\(UUID())"
        try FileManager.default.createDirectory(atPath: directory, withIntermediateDirectories: true)
        defer { try? FileManager.default.removeItem(atPath: directory) }
        let store = try StoreProcess(in: directory)
        try await store.start()
        let client = try EtcdClient(endpoints: [store.endpoint])
        var limits = QueueLimits()
        (limits.messages, limits.bytes, limits.retained) = (messages, 1_000, 10)
        do {
            try await eventually("the store answers") { (try? await client.get("a")) != nil }
            try await body(MessageQueues(client, prefix: "q/", limits: limits).queue("jobs"))
        } catch { Issue.record(error) }
        await client.close()
        try await store.kill()
    }

    @Test func aClaimThatWasMadeWhileAClockWasAheadEnds() {
        let day: Int64 = 86_400_000
        let delivery = Delivery(position: 1).claimed(by: ClaimOptions(visibility: .seconds(86_400)), at: 365 * day)
        #expect([0, 365 * day - 60_000, 365 * day, 366 * day].map(delivery.isDue) == [true, false, false, true])
    }

    private func refusal(_ queue: MessageQueue, _ body: String = "x") async -> QueueError.Kind? {
        do { try await queue.publish(body) } catch { return (error as? QueueError)?.kind }
        return nil
    }

    private func claim(_ group: ConsumerGroup) async throws -> Claim {
        try #require(await group.claim(options: ClaimOptions(visibility: .seconds(600), tries: 1)))
    }

    @Test func aFullQueueDropsOnlyWhatEveryGroupHasAcknowledged() async throws {
        try await withQueue(messages: 2) { queue in
            let (quick, slow) = (try queue.group("quick"), try queue.group("slow"))
            var answers = [await refusal(queue, String(repeating: "x", count: 1_001))]
            for body in ["a", "b", "c"] { answers.append(await refusal(queue, body)) }
            try await slow.create()
            for _ in 1...2 { try await queue.acknowledge(claim(quick).receipt) }
            answers.append(await refusal(queue))
            let held = try await claim(slow)
            try await queue.acknowledge(claim(slow).receipt)
            answers.append(await refusal(queue))
            #expect(answers == [.full, nil, nil, .full, .full, .full])

            // A given-up message outlives the log, and still takes room.
            try await queue.fail(held.receipt, reason: "no paint")
            #expect(await [refusal(queue), refusal(queue)] == [nil, .full])
            #expect(try await queue.read(from: 1).missed == 2)
            try await slow.retry(1)
            #expect(try await claim(slow).message == held.message)
        }
    }

    @Test func publishingTrimsAllKeysOfOldMessages() async throws {
        try await withQueue(messages: 1_000) { queue in
            for number in 1...50 {
                try await queue.publish("x", id: "\(number)")
                try await queue.acknowledge(claim(queue.group()).receipt)
            }
            let (status, keys) = (try await queue.status(), try await queue.client.get(.all).count)
            #expect([status.first, status.bytes, keys] == [41, 10, 32])
            try await queue.client.put(queue.keys.head, #"{"first":1,"next":9223372036854775807,"bytes":0}"#)
            #expect(await refusal(queue) == .damaged)
        }
    }

    @Test func pausesDoubleUpToFiveMinutes() {
        let pauses = [1, 2, 3, 90].map {
            Delivery(position: 1, attempt: $0, tries: 99, pauseMilliseconds: 1_000).failed(because: "", at: 0).due
        }
        #expect(pauses == [1_000, 2_000, 4_000, 300_000])
    }
}

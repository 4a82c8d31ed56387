import EtcdClient
import Foundation
import LaunchModel
import MessageQueues

/// A queue of an assembly's components.
public struct ListedQueue: Codable, Sendable {
    /// A message that a group no longer tries.
    public struct GivenUp: Codable, Sendable {
        public var position: Int64
        /// The message if it is UTF-8; any other is in `bodyBase64`.
        public var body: String?
        public var bodyBase64: String?
        public var attempts: Int
        public var reason: String
        /// RFC 3339, in whole seconds.
        public var time: String

        fileprivate init(_ given: GivenUpMessage) {
            (position, attempts, reason) = (given.message.position, given.attempts, given.reason)
            time = given.time.formatted(.iso8601)
            body = String(validating: given.message.body, as: UTF8.self)
            if body == nil { bodyBase64 = Data(given.message.body).base64EncodedString() }
        }
    }

    public var assembly: String
    public var queue: QueueStatus
    /// The oldest of each group: 3, or 100 if the queue was named.
    public var givenUp: [String: [GivenUp]] = [:]
}

extension LaunchStore {
    /// Lists the queues of all assemblies or of one, or describes one queue.
    public func queues(of assembly: String? = nil, named name: String? = nil, group: String? = nil) async throws
        -> [ListedQueue]
    {
        try await translatingQueueErrors {
            if let assembly, let name {
                return [try await listed(queue(name, of: assembly).status(only: group), of: assembly, limit: 100)]
            }
            let owners = try await client.folders(below: "/app/").filter { assembly ?? $0 == $0 }
            // Queues outlast their assembly unless it was destroyed with its volumes.
            if let assembly, owners.isEmpty, try await client.get(.key(Keys.specification(assembly))).first == nil {
                throw try await notFound(assembly)
            }
            var found: [ListedQueue] = []
            for owner in owners {
                for status in try await MessageQueues(client, assembly: owner).statuses() {
                    found.append(try await listed(status, of: owner, limit: 3))
                }
            }
            return found
        }
    }

    /// Deletes a queue, or only one of its groups, with all unfinished messages.
    public func deleteQueue(of assembly: String, named name: String, group: String?) async throws {
        try await translatingQueueErrors {
            let queue = try queue(name, of: assembly)
            if let group { try await queue.group(group).delete() } else { try await queue.delete() }
        }
    }

    /// Retries or discards the given-up message at a position, or all for nil, and returns their number.
    public func releaseGivenUp(of assembly: String, queue name: String, group: String?, position: Int64?, retry: Bool)
        async throws -> Int
    {
        try await translatingQueueErrors {
            let queue = try queue(name, of: assembly)
            let names = try await queue.status(only: group).groups.filter { $0.givenUp > 0 }.map(\.name)
            guard names.count <= 1 else {
                throw OperationError(
                    .invalid, "choose with --group among \(names.joined(separator: ", "))",
                    cause: .init(.ambiguous, .group))
            }
            let workers = try queue.group(names.first ?? group ?? ConsumerGroup.defaultName)
            let release = retry ? workers.retry : workers.discard
            if let position {
                try await release(position)
                return 1
            }
            var (count, next) = (0, Int64(0))
            while let message = try await workers.givenUp(from: next, limit: 1).first?.message {
                try await release(message.position)
                (count, next) = (count + 1, message.position + 1)
            }
            return count
        }
    }

    private func queue(_ name: String, of assembly: String) throws -> MessageQueue {
        try MessageQueues(client, assembly: assembly).queue(name)
    }

    private func listed(_ status: QueueStatus, of assembly: String, limit: Int) async throws -> ListedQueue {
        var listed = ListedQueue(assembly: assembly, queue: status)
        for group in status.groups {
            let workers = try queue(status.name, of: assembly).group(group.name)
            let messages = group.givenUp == 0 ? [] : try await workers.givenUp(limit: limit)
            listed.givenUp[group.name] = messages.map(ListedQueue.GivenUp.init)
        }
        return listed
    }

    private func translatingQueueErrors<Value>(_ body: () async throws -> Value) async throws -> Value {
        do { return try await body() } catch let error as QueueError {
            throw OperationError(
                error.kind == .invalid ? .invalid : error.kind == .notFound ? .notFound : .refused, error.description)
        }
    }
}

extension MessageQueue {
    /// Returns the status with only the named group, or throws if there is no such queue or group.
    fileprivate func status(only group: String?) async throws -> QueueStatus {
        var status = try await status()
        guard status.next > 1 || !status.groups.isEmpty else {
            throw OperationError(
                .notFound, "there is no queue \(name); megam queues lists them", cause: .init(.notFound, .queue, name))
        }
        guard let group else { return status }
        status.groups.removeAll { $0.name != group }
        guard !status.groups.isEmpty else {
            throw OperationError(
                .notFound, "the queue \(name) has no group \(group)", cause: .init(.notFound, .group, group))
        }
        return status
    }
}

import Certificates
import Dispatch
import Glibc
import Logging
import NIOConcurrencyHelpers
import NIOCore
import Waiting

/// Ends the open connections of a server or client that its ``IdentityRule`` and its authorities would no longer accept.
///
/// A revoked holder's connection is closed at once. A connection whose authority was dropped usually belongs to a holder
/// that has a good certificate by now. So it gets `ChannelShouldQuiesceEvent`, and some time to finish its calls.
final class OpenConnections: Sendable {
    private struct Connection {
        let channel: any Channel
        let identity: TLSIdentity
        var isQuiescing = false
    }

    private struct State {
        var connections: [ObjectIdentifier: Connection] = [:]
        var hasMetCluster = false
    }

    /// A program learns of changes only from files. gulpd makes them itself, and asks for a review at once.
    private static let interval = Duration.seconds(3)
    private static let requests = MonotonicSemaphore()
    private static let timeToFinish = TimeAmount.seconds(3)
    /// One thread reviews them all, for as long as this is not empty. The analytics has a client for each of a thousand nodes.
    private static let reviewed = NIOLockedValueBox<[ObjectIdentifier: OpenConnections]>([:])

    private let rule: IdentityRule
    private let source: ContextSource
    private let logger: Logger?
    private let state = NIOLockedValueBox(State())

    init(_ rule: IdentityRule, source: ContextSource, logger: Logger?) {
        self.rule = rule
        self.source = source
        self.logger = logger
    }

    /// Whether a connection that was checked by its host name has shown the certificate of a secure cluster.
    var hasMetCluster: Bool { state.withLockedValue { $0.hasMetCluster } }

    /// Watches the channel until it closes.
    func add(_ channel: any Channel, of identity: TLSIdentity) {
        guard identity.holder != nil else {
            if Identity(uris: identity.uris) != nil { state.withLockedValue { $0.hasMetCluster = true } }
            return
        }
        let key = ObjectIdentifier(channel)
        state.withLockedValue { $0.connections[key] = Connection(channel: channel, identity: identity) }
        channel.closeFuture.whenComplete { _ in self.state.withLockedValue { $0.connections[key] = nil } }
        let startsReviews = Self.reviewed.withLockedValue { all in
            defer { all[ObjectIdentifier(self)] = self }
            return all.isEmpty
        }
        if startsReviews { Self.startThread() }
    }

    static func reviewSoon() { requests.signal() }

    /// A sleeping task would wake three threads for each review.
    private static func startThread() {
        var thread = pthread_t()
        let body: @convention(c) (UnsafeMutableRawPointer?) -> UnsafeMutableRawPointer? = { _ in
            OpenConnections.keepReviewing()
            return nil
        }
        if pthread_create(&thread, nil, body, nil) == 0 {
            pthread_detach(thread)
        } else {
            DispatchQueue.global().async { keepReviewing() }
        }
    }

    private static func keepReviewing() {
        repeat {
            // One review answers all requests so far.
            if requests.wait(atMost: interval) { while requests.wait(atMost: .zero) {} }
        } while reviewAll()
    }

    /// Returns false if the process has no connection left to watch.
    private static func reviewAll() -> Bool {
        let all = reviewed.withLockedValue { all in
            all = all.filter { $0.value.state.withLockedValue { !$0.connections.isEmpty } }
            return all.values
        }
        var anchorsByFile: [String?: Set<[UInt8]>] = [:]
        for each in all {
            let file = each.source.authoritiesFile
            if anchorsByFile[file] == nil { anchorsByFile[file] = try? each.source.current().anchors }
            each.review(trusting: anchorsByFile[file])
        }
        return !all.isEmpty
    }

    /// - Parameter anchors: nil if the files cannot be used.
    private func review(trusting anchors: Set<[UInt8]>?) {
        let connections = state.withLockedValue { $0.connections }
        for (key, connection) in connections {
            let channel = connection.channel
            if rule.isRevoked(connection.identity.holder) {
                report(connection, "it is revoked")
                channel.close(promise: nil)
            } else if !connection.isQuiescing, anchors?.contains(connection.identity.anchor) == false {
                state.withLockedValue { $0.connections[key]?.isQuiescing = true }
                report(connection, "its certificate's authority is no longer trusted")
                channel.pipeline.fireUserInboundEventTriggered(ChannelShouldQuiesceEvent())
                channel.eventLoop.scheduleTask(in: Self.timeToFinish) { channel.close(promise: nil) }
            }
        }
    }

    private func report(_ connection: Connection, _ reason: String) {
        let holder = connection.identity.holder?.description ?? ""
        logger?.info("closing a connection", metadata: ["identity": "\(holder)", "reason": "\(reason)"])
    }
}

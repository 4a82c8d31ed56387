import AgentClient
import BackupBucket
import FairShares
import Foundation
import GRPC
import LaunchModel
import LocalNode
import NIOCore
import Waiting

/// # ArchiveFront: the cluster's bucket for components that back themselves up
///
/// ```
///   component ── S3 ──▶ ArchiveFront ──▶ VoterLink ──▶ a voter's NodeVolumes ──▶ BucketArchives ──▶ the bucket
/// ```
///
/// The access key is the run's own key, and the port speaks TLS, so no signature is checked. Only the voter has the bucket's
/// keys, and only it decides what a run may reach. docs/reference/volumes.md has the contract.
final class ArchiveFront: Sendable {
    /// The name of the one bucket that a component sees.
    static let bucket = "archive"

    private let volumes: NodeVolumes
    private let voter: VoterLink
    /// Each request holds a part of a file in memory.
    private let shares = Shares(each: 24, assured: 4)

    init(_ volumes: NodeVolumes) {
        self.volumes = volumes
        voter = VoterLink(volumes.context)
    }

    /// Whether a request is meant for the archives.
    static func takes(_ exchange: HTTPExchange) -> Bool {
        exchange.uri.prefix { $0 != "?" }.split(separator: "/").first == bucket[...]
    }

    /// Returns the access key of a signed request, or the key after `Bearer`.
    static func key(in exchange: HTTPExchange) -> String {
        let words = (exchange.header("authorization") ?? "").split { " ,".contains($0) }
        let credential = words.first { $0.hasPrefix("Credential=") }?.dropFirst("Credential=".count)
        return String((credential ?? words.last ?? "").prefix { $0 != "/" })
    }

    /// - Parameter run: nil for an unknown key.
    func handle(_ exchange: HTTPExchange, of run: (instance: InstanceID, token: Int64)?) {
        guard let run else {
            return Self.send(ArchiveAnswer.refusal(403, "InvalidAccessKeyId", "use MEGAM_ARCHIVE_KEY"), to: exchange)
        }
        guard let request = Self.request(exchange, token: run.token) else {
            let text = "an archive takes plain requests: no copies, conditions, signed chunks or unusual ranges"
            return Self.send(ArchiveAnswer.refusal(501, "NotImplemented", text), to: exchange)
        }
        guard let slot = shares.take(for: volumes.context.shareholder(of: run.instance)) else {
            return Self.send(ArchiveAnswer.refusal(503, "SlowDown", "too many requests are open"), to: exchange)
        }
        let task = Task {
            defer { slot.hold() }
            let answer: BucketArchives.Answer?
            do {
                answer =
                    request.action == .read
                    ? try await read(request, of: run.instance, into: exchange)
                    : try await ask(request, Array(buffer: exchange.body), of: run.instance)
            } catch {
                let isLasting =
                    ((error as? VolumeLink.Failure)?.code ?? (error as? RPCError)?.code) == .permissionDenied
                answer = ArchiveAnswer.refusal(isLasting ? 403 : 503, "Cluster", "\(error)")
            }
            exchange.eventLoop.execute {
                // After the first bytes, only the missing rest can tell of a failure.
                if let answer { Self.send(answer, to: exchange) }
                exchange.finish()
            }
        }
        exchange.whenClosed { task.cancel() }
    }

    private static func request(_ exchange: HTTPExchange, token: Int64) -> ArchiveRequest? {
        let refused = ["x-amz-copy-source", "x-amz-decoded-content-length", "if-match", "if-none-match"]
        let target = exchange.uri.split(separator: "?", maxSplits: 1, omittingEmptySubsequences: false)
        guard refused.allSatisfy({ exchange.header($0) == nil }), exchange.uri.utf8.count <= 4_096,
            let key = target.first?.dropFirst(bucket.count + 2).removingPercentEncoding
        else { return nil }
        var request = ArchiveRequest(exchange.method, key: key, query: [:], token: token)
        for pair in target.dropFirst().joined().split(separator: "&") {
            request.query[String(pair.prefix { $0 != "=" })] =
                pair.drop { $0 != "=" }.dropFirst().removingPercentEncoding ?? ""
        }
        guard let range = exchange.header("range") else { return request }
        let bounds = range.trimmingPrefix("bytes=").split(separator: "-", omittingEmptySubsequences: false)
        guard bounds.count == 2, let first = Int(bounds[0]), let last = bounds[1].isEmpty ? 1 << 56 : Int(bounds[1]),
            first <= last, last <= 1 << 56
        else { return nil }
        request.range = first...last
        return request
    }

    private func ask(_ request: ArchiveRequest, _ body: [UInt8], of instance: InstanceID) async throws
        -> BucketArchives.Answer
    {
        volumes.context.configuration.trust?.machine.role == .voter
            ? try await volumes.answerArchive(request, body, of: instance)
            : try await voter.send(request, body, of: instance)
    }

    /// Sends a file piece by piece, so that none lies in memory whole. Returns the answer instead if there is no piece to send.
    private func read(_ wanted: ArchiveRequest, of instance: InstanceID, into exchange: HTTPExchange) async throws
        -> BucketArchives.Answer?
    {
        func piece(from first: Int, through last: Int) async throws -> BucketArchives.Answer {
            var request = wanted
            request.range = first...min(last, first + ArchiveRequest.mostReadBytes - 1)
            return try await ask(request, [], of: instance)
        }
        let range = wanted.range ?? 0...(1 << 56)
        let start = try await piece(from: range.lowerBound, through: range.upperBound)
        // An empty file has no range at all.
        if start.head.status == 416, wanted.range == nil { return (ArchiveAnswer(status: 200), []) }
        guard start.head.status == 206 else { return start }
        guard let size = start.head.headers["content-range"]?.split(separator: "/").last.flatMap({ Int($0) }),
            size > range.lowerBound
        else { throw AgentError("the bucket does not name the file's size") }
        let last = min(range.upperBound, size - 1)
        var headers = start.head.headers
        headers["content-length"] = "\(last - range.lowerBound + 1)"
        headers["content-range"] = wanted.range.map { "bytes \($0.lowerBound)-\(last)/\(size)" }
        exchange.eventLoop.execute { [headers] in
            exchange.startStreaming(status: wanted.range == nil ? 200 : 206, headers: headers.map { ($0, $1) })
        }
        var (bytes, position) = (start.body, range.lowerBound)
        while true {
            position += bytes.count
            exchange.eventLoop.execute { [bytes] in exchange.write(ByteBuffer(bytes: bytes)) }
            if position > last { return nil }
            let next = try await piece(from: position, through: last)
            guard next.head.status == 206, next.head.headers["etag"] == headers["etag"], !next.body.isEmpty else {
                return nil
            }
            bytes = next.body
            try await poll(every: .milliseconds(20)) {
                try await exchange.eventLoop.submit { exchange.unsentBytes == 0 }.get()
            }
        }
    }

    private static func send(_ answer: BucketArchives.Answer, to exchange: HTTPExchange) {
        var headers = answer.head.headers
        let length = headers.removeValue(forKey: "content-length")
        let pairs = headers.map { ($0, $1) }
        guard exchange.method == "HEAD", let length else {
            return exchange.respond(status: answer.head.status, headers: pairs, body: ByteBuffer(bytes: answer.body))
        }
        exchange.startStreaming(status: answer.head.status, headers: pairs + [("content-length", length)])
        exchange.finish()
    }
}

import AnalyticsModel
import Certificates
import EtcdClient
import Feedback
import Foundation
import GRPC
import LaunchRecords
import NIOCore
import NIOHTTP1
import Synchronization
import TLS
import Trust
import WebClient

/// # AnalyticsClient: asks the cluster's megam-analytics
///
/// The client finds the analytics by its record in the store. While the store is unreachable it uses the last record
/// that it read, so that logs can be searched during an outage. Its calls throw ``AnalyticsError`` or `QueryError`.
public final class AnalyticsClient: Sendable {
    private static let mostAnswerBytes = 64 << 20
    private static let mostMeans = 500_000

    private let store: EtcdClient
    private let lastRecord = Mutex<AnalyticsRecord??>(.none)

    public init(store: EtcdClient) { self.store = store }

    /// Returns whether the analytics answers, and a sentence if it does not or cannot work.
    public func health() async -> (state: AnalyticsState, detail: String?) {
        do {
            let answer = try await send(.GET, "/v1/health", body: [], patience: .seconds(2))
            return (.ok, try? JSONDecoder().decode(Complaint.self, from: answer).detail)
        } catch AnalyticsError.absent { return (.absent, nil) } catch { return (.away, "\(error)") }
    }

    /// Returns a page of lines.
    public func lines(_ query: LineQuery) async throws -> LinePage { try await ask(.lines, query) }

    /// Returns the graphs of kept samples.
    public func graphs(_ query: SampleQuery) async throws -> Graphs { try await ask(.graphs, query) }

    /// Returns a part of a download: the query's lines as text.
    public func text(_ query: LineQuery, after earlier: TextPage? = nil) async throws -> TextPage {
        var query = query
        (query.limit, query.cursor) = (10_000, earlier?.next.flatMap { Int64($0) })
        return try await ask(.text, query)
    }

    /// Puts the archived samples of a launch before the frames that its agents gave, for the replay of a policy.
    ///
    /// - Returns: a warning if the cluster has an analytics that cannot give it.
    public func addPast(
        to frames: inout [String: [Frame]], assembly: String, launch: Int64, metrics: Set<String>,
        lastMilliseconds: Int64
    ) async -> [String] {
        var query = SampleQuery()
        (query.scope.assembly, query.scope.launch, query.metrics) = (assembly, launch, Array(metrics))
        query.scope.since = Timestamp.now.milliseconds - lastMilliseconds
        do {
            for (node, kept) in try await self.frames(query) {
                frames[node] = MinuteMean.join(kept, since: query.scope.since ?? 0, before: frames[node] ?? [])
            }
            return []
        } catch AnalyticsError.absent { return [] } catch { return ["only the agents' own past is replayed: \(error)"] }
    }

    /// Returns one frame for each minute, by node and oldest first.
    private func frames(_ query: SampleQuery) async throws -> [String: [Frame]] {
        var query = query
        var means: [MinuteMean] = []
        while query.scope.since ?? 0 <= query.scope.until ?? .max {
            let page: [MinuteMean] = try await ask(.means, query)
            guard let minute = page.map(\.minute).max() else { break }
            means += page
            guard means.count <= Self.mostMeans else {
                throw QueryError("since", "these are more than \(Self.mostMeans) samples; choose a shorter time")
            }
            query.scope.since = (minute + 1) &* 60_000
        }
        return MinuteMean.frames(of: means)
    }

    private func ask<Answer: Decodable>(_ call: AnalyticsCall, _ query: some Record) async throws -> Answer {
        let answer = try await send(.POST, call.rawValue, body: query.json, patience: .seconds(20))
        do { return try JSONDecoder().decode(Answer.self, from: answer) } catch {
            throw AnalyticsError.away("the answer of megam-analytics cannot be read; see whether it needs an upgrade")
        }
    }

    private func send(_ method: HTTPMethod, _ path: String, body: [UInt8], patience: TimeAmount) async throws -> Data {
        guard let record = try await record() else { throw AnalyticsError.absent }
        let headers: HTTPHeaders = ["Authorization": "Bearer \(record.token)", "Content-Type": "application/json"]
        var (status, answer) = (0, Data())
        do {
            let endpoint = try EtcdEndpoint(record.address)
            let tls = try await store.tlsClient(expecting: .program(.analytics))
            let base = EtcdEndpoint(host: endpoint.host, port: endpoint.port, usesTLS: tls != nil).url
            guard let url = WebURL(base + path) else { throw WebClient.Failure.unacceptable("it is no address") }
            let web = WebClient(connectTimeout: .seconds(2)) { try tls ?? TLSClient() }
            func receive(_ piece: WebClient.Piece) throws {
                switch piece {
                case .head(let code, _): status = code
                case .body(let bytes): bytes.withUnsafeReadableBytes { answer.append(contentsOf: $0) }
                }
                if answer.count > Self.mostAnswerBytes {
                    throw WebClient.Failure.unacceptable("its answer is too long")
                }
            }
            try await web.stream(
                method, url, headers: headers, body: body, patience: patience, onConnection: {}, receive: receive)
        } catch {
            try Task.checkCancellation()
            let reason =
                switch error as? WebClient.Failure {
                case .unreachable(let text), .unacceptable(let text): text
                case .timedOut: "it does not answer"
                case nil: (error as? RPCError)?.message ?? "\(error)"
                }
            throw AnalyticsError.away(
                "megam-analytics at \(record.address) is unreachable (\(reason)); when it is back, it fetches the lines that the agents still have"
            )
        }
        if status == 200 { return answer }
        let complaint = try? JSONDecoder().decode(Complaint.self, from: answer)
        if status < 500, let error = complaint?.errors?.first { throw QueryError(error.field, error.message) }
        throw AnalyticsError.away(
            "megam-analytics at \(record.address) cannot answer: \(complaint?.detail ?? "HTTP \(status)")")
    }

    private func record() async throws -> AnalyticsRecord? {
        let last = lastRecord.withLock { $0 }
        do {
            let hasFallback = last.flatMap { $0 } != nil
            let stored = try await store.get(.key(AnalyticsRecord.key), timeout: .seconds(hasFallback ? 0.5 : 3)).first
            let record = try stored.map { try AnalyticsRecord(json: $0.value) }
            lastRecord.withLock { $0 = .some(record) }
            return record
        } catch {
            try Task.checkCancellation()
            guard let last else { throw AnalyticsError.away("the store cannot say where megam-analytics is: \(error)") }
            return last
        }
    }
}

/// The parts of a problem that the client passes on.
private struct Complaint: Decodable {
    struct Field: Decodable { var field, message: String }
    var detail: String?
    var errors: [Field]?
}

/// Says why the analytics gives no answer.
public enum AnalyticsError: Error, Sendable, CustomStringConvertible {
    /// The cluster has none.
    case absent
    case away(String)

    public var description: String {
        switch self {
        case .absent:
            "this cluster has no analytics; start megam-analytics to keep and search logs, "
                + "or use `megam logs` for the lines that the agents have"
        case .away(let reason): reason
        }
    }
}

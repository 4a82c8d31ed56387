import AnalyticsModel
import LaunchModel
import REST

extension Analytics {
    /// Returns the calls of the analytics' port, together with `others`.
    ///
    /// - Parameter searchTime: how long one page of a search may take.
    public func routes(searchTime: Duration, with others: [Route]) throws -> RouteTable {
        let (archive, status, export) = (archive, status, export)
        let own: [Route] = [
            route(.lines) { try await archive.search($0, until: .now + searchTime) },
            route(.text) { TextPage(try await archive.search($0, until: .now + searchTime)) },
            route(.graphs) { try await archive.graphs($0, until: .now + .seconds(10)) },
            route(.means) { try await archive.means($0) },
            .json(.get, "/v1/health", "Names the current problem.") { _ in
                let complaints = [status.complaint].compactMap { $0 } + export.complaints
                return PartHealth(.ok, detail: complaints.isEmpty ? nil : complaints.joined(separator: ". "))
            },
            .json(.get, "/health", "Answers 503 while nothing is collected.", access: .anyone) { _ in
                if let complaint = status.complaint { throw Problem.unavailable(.analytics, complaint) }
                return ["health": "true"]
            },
        ]
        return try RouteTable(own + others, authenticator: token)
    }

    private func route<Query: Record, Answer: Codable & Sendable>(
        _ call: AnalyticsCall, _ answer: @escaping @Sendable (Query) async throws -> Answer
    ) -> Route {
        Route.json(.post, call.rawValue, "Asks the archive.", body: Query.self) { _, query in
            do { return try await answer(query) } catch let error as QueryError {
                throw Problem.invalid(error.field, error.message)
            } catch let error as ArchiveError { throw Problem.unavailable(.analytics, error.description) }
        }.unaudited()
    }
}

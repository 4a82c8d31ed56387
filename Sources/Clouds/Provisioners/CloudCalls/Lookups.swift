import CloudModel

/// Keeps the results of lookups for ten minutes, and no failure.
///
/// Callers that ask at once share one lookup, so twenty new machines log in once and make one security group.
package actor Lookups<Value: Sendable> {
    private typealias Lookup = Task<Result<Value, CloudError>, Never>

    private let now: @Sendable () -> Int
    private var entries: [String: (lookup: Lookup, began: Int)] = [:]

    package init(link: CloudLink) { now = link.now }

    /// - Parameter find: throws only ``CloudError``.
    package func value(
        for key: String = "", find: @escaping @Sendable () async throws -> Value
    ) async throws(CloudError) -> Value {
        let time = now()
        entries = entries.filter { (0..<600).contains(time - $0.value.began) }
        let lookup = entries[key]?.lookup ?? Task { await Self.result(of: find) }
        if entries[key] == nil { entries[key] = (lookup, time) }
        let result = await withTaskCancellationHandler {
            await lookup.value
        } onCancel: {
            lookup.cancel()
        }
        if case .failure = result, entries[key]?.lookup == lookup { entries[key] = nil }
        return try result.get()
    }

    package func forget() { entries = [:] }

    private static func result(of find: () async throws -> Value) async -> Result<Value, CloudError> {
        do { return .success(try await find()) } catch {
            let error = error as? CloudError ?? CloudError(.refused, detail: "\(error)")
            // `noAnswer` would mean that the caller's change may have happened. A lookup comes before that change, so report
            // `unreachable` instead.
            return .failure(error.kind == .noAnswer ? CloudError(.unreachable, detail: error.detail) : error)
        }
    }
}

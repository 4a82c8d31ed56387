/// Lets the callers who ask the same within a second share one answer, so that many pages cost an agent no more than one.
actor SharedAnswers<Answer: Sendable> {
    private var tasks: [String: Task<Answer, any Error>] = [:]

    func answer(to question: String, _ make: @escaping @Sendable () async throws -> Answer) async throws -> Answer {
        if let task = tasks[question] { return try await task.value }
        // The work has a task of its own, because the first caller may leave before the others.
        let task = Task.detached(operation: make)
        tasks[question] = task
        Task {
            if case .success = await task.result { try? await Task.sleep(for: .seconds(1)) }
            tasks[question] = nil
        }
        return try await task.value
    }
}

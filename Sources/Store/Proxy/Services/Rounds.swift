/// Lets callers that ask the same question share one request, without ever getting an answer from before they asked.
///
/// A caller never joins the round that is under way. That request may have been served before a write that the caller
/// has seen, or have started a lease's time before the caller's own clock did.
struct Rounds<Question: Hashable, Caller> {
    /// The callers of the next round, for each question that has a round under way.
    private var waiting: [Question: [Caller]] = [:]

    /// Returns the callers of a round that is to start now, or nil if the caller must wait for the next round.
    mutating func join(_ question: Question, _ caller: Caller) -> [Caller]? {
        if waiting[question]?.append(caller) != nil { return nil }
        waiting[question] = []
        return [caller]
    }

    /// Ends the round under way. Returns the callers of the round that is to start now, if there are any.
    mutating func finish(_ question: Question) -> [Caller]? {
        guard let next = waiting.removeValue(forKey: question), !next.isEmpty else { return nil }
        waiting[question] = []
        return next
    }
}

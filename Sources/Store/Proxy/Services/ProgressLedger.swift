/// Counts the progress requests on a stream to a member, to tell which watches an answer speaks for.
///
/// An answer covers only the watches that existed when its request was made, and does not name that request. A member
/// may also drop or merge requests. So the nth answer is taken for the nth request, the oldest that it can belong to.
struct ProgressLedger {
    private var asked = 0
    private var answered = 0
    private var needed = 0
    private var isAwaiting = false

    /// Stands for the present moment in ``covers(_:)``.
    var mark: Int { asked }
    /// The requests without an answer. Each costs one more round trip until a new mark is covered.
    var unanswered: Int { asked - answered }

    /// Whether the last answer belongs to a request that was made after the mark.
    func covers(_ mark: Int) -> Bool { answered > mark }

    /// Demands an answer that covers the present moment.
    mutating func demand() { needed = asked + 1 }

    /// Stops waiting for the last request, which the member may have dropped.
    mutating func giveUpWaiting() { isAwaiting = false }

    /// Returns true if a request is to be sent now, and counts it.
    mutating func startRequest() -> Bool {
        guard !isAwaiting, answered < needed else { return false }
        asked += 1
        isAwaiting = true
        return true
    }

    mutating func recordAnswer() {
        answered += 1
        isAwaiting = false
    }
}

import LaunchModel

/// Keeps a source's last answers from its forge, so that it calls no more than it must. A new leader begins without it.
struct ForgeMemory: Sendable {
    private static let leastPauseSeconds: Int64 = 60
    private static let longestPauseSeconds: Int64 = 3_600

    /// The last listing of the pull requests, by page, with its `ETag`.
    var pages: [Int: (tag: String, pulls: [PullRequest])] = [:]
    /// The forge has refused a call for its limit, and gets none until this uptime.
    private(set) var pause: (until: Int64, refusal: ForgeAnswer)?
    private var refusals = 0

    /// Waits as the forge says, and otherwise for a minute, which doubles with each further refusal.
    mutating func note(_ answer: ForgeAnswer, now: Timestamp, uptime: Int64) {
        guard ForgeAPI.isThrottled(answer) else {
            (pause, refusals) = (nil, 0)
            return
        }
        func number(_ header: String) -> Int64? { answer.headers[header].flatMap { UInt32($0) }.map { Int64($0) } }
        var told: Int64? = number("retry-after")
        if told == nil, (answer.headers["x-ratelimit-remaining"] ?? answer.headers["ratelimit-remaining"]) == "0" {
            let reset: Int64? = number("x-ratelimit-reset") ?? number("ratelimit-reset")
            told = reset.map { $0 - now.milliseconds / 1_000 }.flatMap { $0 > 0 ? $0 : nil }
        }
        let seconds = min(told ?? Self.leastPauseSeconds << min(refusals, 6), Self.longestPauseSeconds)
        refusals += 1
        pause = (uptime + seconds * 1_000, ForgeAnswer(status: 429))
    }
}

import Testing

@testable import Agent

/// Each letter is a survey, ten minutes after the last: `u` finds the bundle in use, `-` does not, and `p` follows an upload.
@Test(arguments: [("uuuuu", nil), ("u---", 3), ("--u---", 5), ("pu---", 4), ("--p--------", 10)] as [(String, Int?)])
func aBundleIsDroppedAfterAnUnbrokenGrace(surveys: String, expected: Int?) {
    var (retention, now) = (Retention(), ContinuousClock.now)
    let dropped = Array(surveys).firstIndex { survey in
        now += .seconds(600)
        if survey == "p" { retention.promise("a", at: now) }
        return retention.review(["a"], used: survey == "u" ? ["a"] : [], at: now, grace: .seconds(1_200)) == ["a"]
    }
    #expect(dropped == expected)
}

import LaunchModel
import Testing

@Suite struct CauseTests {
    private let web = InstanceID(assembly: "shop", component: "web", index: 0)

    @Test func aCauseIsFlatJSON() throws {
        let cause = Cause(.crashLoop, instance: web, node: "n1", count: 5)
        let json = #"{"count":5,"instance":"shop.web.0","kind":"crash-loop","node":"n1"}"#
        #expect(String(decoding: cause.json, as: UTF8.self) == json)
    }

    @Test func everyFieldComesBack() throws {
        var cause = Cause(
            .moved, instance: web, node: "a", from: "b", holder: web, component: "c", policy: "p", name: "n",
            names: ["m"], revision: 2, earlierRevision: 1, count: 3, total: 4, free: 5, capacity: 6, port: 7,
            milliseconds: 8, time: Timestamp(milliseconds: 9), detail: "d", lastLines: ["l"], because: [Cause(.ended)])
        cause.needs = Resources(millicores: 1)
        cause.text = "t"
        cause.organisation = "o"
        cause.field = "f"
        cause.used = 10
        cause.needed = 11
        let unset = Mirror(reflecting: cause).children.filter { "\($0.value)" == "nil" }.map(\.label)
        #expect(unset.isEmpty, "the decoder is written by hand, so each field must be tried")
        #expect(try Cause(json: cause.json) == cause)
    }

    @Test(arguments: Cause.Kind.allCases) func aCauseThatLacksFieldsStillYieldsASentence(kind: Cause.Kind) {
        #expect(!Cause(kind, detail: "x", because: [Cause(.stopped)]).sentence.isEmpty)
    }

    @Test func aKindOfALaterReleaseKeepsItsStoredSentence() throws {
        let json = #"{"time":"2026-01-01T00:00:00.000Z","state":"running","text":"it flies","cause":{"kind":"flies"}}"#
        #expect(try AssemblyEvent(json: Array(json.utf8)).typed.cause?.fact == "it flies")
    }

    @Test func aCauseThatAnOlderEngineLeftBehindDoesNotCount() {
        let cause = Cause(.braked)
        #expect(Cause.of(cause.sentence, stored: cause) == cause)
        #expect(Cause.of("something else", stored: cause) == Cause(text: "something else"))
        #expect(Cause.of(nil, stored: cause) == nil)
    }

    @Test func aCauseThatNestsWithoutEndIsRefused() {
        let json = String(repeating: #"{"kind":"moved","causes":["#, count: 200) + String(repeating: "]}", count: 200)
        #expect(throws: RecordError.self) { try Cause(json: Array(json.utf8)) }
    }

    @Test func adviceFollowsTheFactsOnceAndNamesOnlyALogThatExists() {
        var loop = Cause(.crashLoop, instance: web, node: "n1", detail: "ended with exit code 1")
        let several = Cause(.severalStuck, count: 1, total: 2, because: [loop])
        #expect(
            several.sentence
                == "shop.web.0 on n1 does not stay up: ended with exit code 1; restarts have not helped; 1 more of "
                + "2 instances cannot run either; read megam logs shop.web.0; "
                + "fix the application or its file, and run megam deploy or megam update FILE"
        )
        loop.lastLines = []
        #expect(loop.nextSteps.map(\.action) == [.update])
    }

    @Test func foreignTextIsCutBetweenWords() {
        let detail = Cause(.failed, detail: String(repeating: "x", count: 990) + " other.web.0 on port 80").detail
        #expect(detail == String(repeating: "x", count: 990) + "…")
    }

    @Test(arguments: [
        (
            "it was launched: 1 instance of web (asked by ann@home, unverified)", Cause.Kind.launched,
            "ann@home" as String?
        ),
        ("revision 3: an update (asked by bo@x.org)", .updated, "bo@x.org"),
        ("revision 4: the update has failed, and it goes back to revision 2: x (asked by nobody)", .updateFailed, nil),
        ("policy grow: scales web from 1 to 2: cpu", .policyDecision, nil),
        ("request to stop it (asked by bo@x.org)", .requested, "bo@x.org"),
        ("placed: shop.web.0 on n1", .placed, nil),
        ("shop.web.0 is placed on n1", .assigned, nil),
        ("shop.web.0 is moved from n2 to n1: n2 is drained", .moved, nil),
        ("shop.web.0 is taken off n1: it runs on n2", .unassigned, nil),
        ("shop.web.0 on n1 is unhealthy: 500 (asked by nobody)", .unhealthy, nil),
        ("shop.web.0 on n1 has ended (code 1); its last lines: a | b", .ended, nil),
        ("all 3 instances run", .other, nil),
    ])
    func theEventsOfEarlierReleasesGetTheirCauses(text: String, kind: Cause.Kind, person: String?) {
        let event = AssemblyEvent(time: .now, state: .running, text: text, instance: web, node: "n1").typed
        #expect(event.cause?.kind == kind && event.by == person && event.text == text)
    }
}

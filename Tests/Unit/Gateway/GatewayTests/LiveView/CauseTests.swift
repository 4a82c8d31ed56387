import AssemblySources
import LaunchModel
import Testing

@testable import APIHandlers

/// Each test rewords the stored sentence, and the result must follow from the cause alone.
@Suite struct CauseTests {
    private let web = InstanceID(assembly: "shop", component: "web", index: 0)
    private let stranger = InstanceID(assembly: "theirs", component: "web", index: 1)
    private let redaction = Redaction(secrets: ["hunter2!"]) { $0 == "shop" }

    @Test(arguments: [
        (Cause.Kind.ended, TimelineEntry.Kind.end, TimelineEntry.Tone.bad), (.unhealthy, .health, .bad),
        (.updated, .revision, .act), (.updateFailed, .revision, .bad), (.policyScales, .decision, .act),
        (.requested, .request, .act), (.moved, .placement, .plain), (.notAllRunning, .state, .plain),
    ])
    func theTimelineGoesByTheCause(cause: Cause.Kind, kind: TimelineEntry.Kind, tone: TimelineEntry.Tone) {
        var event = AssemblyEvent(time: .now, state: .running, Cause(cause, instance: web), instance: web, node: "n1")
        event.text = "it was launched (asked by nobody)"
        let entry = TimelineEntry(event, of: "shop", sequence: 1)
        #expect(entry.kind == kind && entry.tone == tone && entry.by == nil)
    }

    @Test func anotherOrganisationsInstanceIsHiddenInAnyWording() throws {
        let taken = Cause(.portTaken, holder: stranger, port: 80)
        var event = AssemblyEvent(time: .now, state: .preerror, Cause(.noNodeFits, total: 1, because: [taken]))
        event.text = "blocked by (theirs.web.1), not by theirs.web.10 or shop.web.0: theirs.web.1."
        for shown in [redaction.hide(event), try redaction.hide(in: event)] {
            #expect(
                shown.text == "blocked by (another instance), not by theirs.web.10 or shop.web.0: another instance.")
            #expect(shown.cause?.first(.portTaken)?.holder == nil)
        }
        let own = AssemblyEvent(time: .now, state: .preerror, Cause(.portTaken, holder: web, port: 80))
        #expect(try redaction.hide(in: own).cause == own.cause && redaction.hide(own) == own)
    }

    @Test func theSentenceOfAnEarlierReleaseHidesItToo() throws {
        let event = AssemblyEvent(time: .now, state: .preerror, text: "of 1 node 1 has theirs.web.1 on port 80")
        for shown in [redaction.hide(event), try redaction.hide(in: event)] {
            #expect(shown.text == "of 1 node 1 has another instance on port 80")
        }
    }

    @Test func aSecretIsHiddenInEveryPartOfACause() throws {
        let end = Cause(.ended, instance: web, detail: "said hunter2!", lastLines: ["password hunter2!"])
        let event = AssemblyEvent(
            time: .now, state: .running, Cause(.updateFailed, because: [end, Cause(text: "hunter2!")]))
        for shown in [redaction.hide(event), try redaction.hide(in: event)] {
            #expect(!String(decoding: shown.json, as: UTF8.self).contains("hunter2"))
        }
    }
}

import Foundation
import Incidents
import LaunchModel
import Testing

@testable import Engine

@Suite struct MessageTests {
    private struct Chat: Decodable { var text: String }

    private func message(cause: String, lines: [String]) throws -> Message {
        let json = """
            {"id": 7, "kind": "crash-loop", "title": "shop keeps crashing", "text": "", "next": "read megam logs shop",
             "cause": {"kind": "crash-loop"}, "steps": [], "lastLines": [], "affected": [], "relapses": 0,
             "openedAt": "2027-01-01T00:00:00.000Z"}
            """
        var incident = try JSONDecoder().decode(IncidentReport.self, from: Data(json.utf8))
        incident.text = cause
        incident.lastLines = lines
        return Message(Delivery(id: "1", event: .opened, time: .now, incident: incident), page: "https://megam.test")
    }

    private func chatTexts(_ message: Message) throws -> [String] {
        let slack = try message.forSlack.map { try JSONDecoder().decode(Chat.self, from: Data($0.body)).text }
        return slack + message.forNtfy(token: nil).map { String(decoding: $0.body, as: UTF8.self) }
    }

    @Test(arguments: ["x", "&", "😀", "\u{301}", "@all"])
    func everyFormFitsAndKeepsTheNextStepAndTheLink(piece: String) throws {
        let long = String(repeating: piece, count: 1_000)
        let texts = try chatTexts(message(cause: long, lines: [long, long, long]))
        #expect(texts.count == 5)
        for (text, limit) in zip(texts, [2_000, 2_000, 500, 4_000, 500]) {
            #expect(text.utf8.count <= limit)
            #expect(text.contains("Next: read megam logs shop") && text.hasSuffix("/#/incidents/7\n"))
        }
    }

    @Test func theOldestLinesGoFirstAndTheMessageSaysSo() throws {
        let lines = (10..<30).map { "line \($0) " + String(repeating: "x", count: 150) }
        let cut = try chatTexts(message(cause: "it exits", lines: lines))[0]
        #expect(cut.contains("line 29") && !cut.contains("line 10") && cut.contains("shortened"))
        let whole = try chatTexts(message(cause: "it exits", lines: ["one"]))[0]
        #expect(whole.contains("| one") && !whole.contains("shortened"))
    }
}

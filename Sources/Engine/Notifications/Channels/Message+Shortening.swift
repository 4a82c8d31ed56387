import Incidents
import LaunchModel

extension Message {
    /// The message without its log lines, for a receiver that has refused it.
    var withoutLog: Message {
        guard var incident = delivery.incident, !incident.lastLines.isEmpty else { return self }
        incident.lastLines = []
        incident.cause = incident.cause.map { $0.lastLines = nil }
        return showing(incident)
    }

    /// Leaves out as little as possible. The title, the incident's number and the link always stay.
    func shortened(until fits: (Message) -> Bool) -> Message {
        var message = self
        while !fits(message), let shorter = message.delivery.incident?.shorter { message = showing(shorter) }
        return message
    }

    private func showing(_ incident: IncidentReport) -> Message {
        var changed = delivery
        changed.incident = incident
        return Message(changed, page: page, isShortened: true)
    }
}

extension IncidentReport {
    /// The report without its least important part; nil if nothing more can go.
    fileprivate var shorter: IncidentReport? {
        var report = self
        if let long = lastLines.firstIndex(where: { $0.utf8.count > 200 }) {
            report.lastLines[long] = Self.cut(lastLines[long])
        } else if !lastLines.isEmpty {
            report.lastLines.removeFirst()
        } else if !affected.isEmpty {
            report.affected.removeLast()
        } else if text.utf8.count > max(60, next.utf8.count) {
            report.text = Self.cut(text)
        } else if next.utf8.count > 60 {
            report.next = Self.cut(next)
        } else {
            return nil
        }
        return report
    }

    /// Drops the last third. It counts scalars, because one character can be of any length.
    private static func cut(_ text: String) -> String {
        let scalars = text.unicodeScalars
        return String(scalars.prefix(scalars.count * 2 / 3)) + "…"
    }
}

import Foundation

/// Reads the sentences that releases 0.1 and 0.2 stored without a ``Cause``.
///
/// This is the only code that reads a sentence. It is frozen: it follows those releases, not today's wording.
package enum ReleasedSentences {
    /// Returns an event with the cause and the person that its sentence names. An unknown sentence stays whole.
    package static func read(_ event: AssemblyEvent) -> AssemblyEvent {
        var (event, text) = (event, event.text)
        var cause = Cause(.other, instance: event.instance, node: event.node)
        let subject = "\(event.instance?.description ?? "") on \(event.node ?? "")"
        // The first branches match sentences that quote a component's output. They are not searched for a person's name,
        // because the component could forge one.
        if text.hasPrefix("\(subject) has ended (") {
            cause.kind = .ended
            cause.lastLines = cut(&text, at: text.range(of: "; its last lines: "))?.components(separatedBy: " | ")
        } else if text.hasPrefix("\(subject) is unhealthy") {
            cause.kind = .unhealthy
        } else if text.hasPrefix("changes of health") {
            cause.kind = .healthSummary
        } else {
            if text.hasPrefix("revision ") { cause.revision = Int(text.dropFirst(9).prefix { $0 != ":" }) }
            cause.kind = kind(of: text, revision: cause.revision, node: event.node)
            let isError = cause.kind == .other && [.preerror, .posterror].contains(event.state)
            if !isError, cause.kind != .updateFailed, cause.kind != .policyDecision, text.hasSuffix(")"),
                let person = cut(&text, at: text.range(of: " (asked by ", options: .backwards))?.dropLast()
            {
                let doubt = ", unverified"
                event.verified = !person.hasSuffix(doubt)
                event.by = String(person.dropLast(event.verified == true ? 0 : doubt.count))
            }
        }
        cause.text = text
        event.cause = cause
        return event
    }

    private static func kind(of text: String, revision: Int?, node: String?) -> Cause.Kind {
        if let revision {
            return text.hasPrefix("revision \(revision): the update has failed") ? .updateFailed : .updated
        }
        if text.hasPrefix("it was launched") { return .launched }
        if text.hasPrefix("policy ") { return .policyDecision }
        if text.hasPrefix("request to ") { return .requested }
        if text.hasPrefix("placed: ") { return .placed }
        if text.contains(" is taken off ") { return .unassigned }
        guard let node else { return .other }
        if text.hasSuffix(" is placed on \(node)") { return .assigned }
        let moves = [" is moved from ", " is moved to ", " is started on ", " beside its run on "]
        return moves.contains { text.contains($0) } ? .moved : .other
    }

    /// Ends the text before a separator, and returns the part after it.
    private static func cut(_ text: inout String, at separator: Range<String.Index>?) -> String? {
        guard let separator else { return nil }
        defer { text = String(text[..<separator.lowerBound]) }
        return String(text[separator.upperBound...])
    }

    /// The words that follow the name of a port's holder.
    package static let portPhrase = " on port "

    /// Replaces the holders of ports that a reader may not see, as in `has shop.web.0 on port 80`. No other sentence of
    /// those releases names another assembly.
    package static func hidingHolders(in text: String, unless mayName: (_ assembly: String) -> Bool) -> String {
        text.components(separatedBy: portPhrase).map { piece in
            guard let word = piece.split(separator: " ").last, piece.hasSuffix("has \(word)"),
                let holder = InstanceID(word), !mayName(holder.assembly)
            else { return piece }
            return piece.dropLast(word.count) + Cause.hiddenHolder
        }.joined(separator: portPhrase)
    }
}

import Deployments
import LaunchModel
import Operations

/// An answer about an assembly, whose JSON also has the field `activity`.
struct WithActivity<Base: Encodable>: Encodable {
    private enum CodingKeys: CodingKey { case activity }

    let base: Base
    let activity: Activity?

    func encode(to encoder: any Encoder) throws {
        try base.encode(to: encoder)
        var fields = encoder.container(keyedBy: CodingKeys.self)
        try fields.encodeIfPresent(activity, forKey: .activity)
    }
}

extension [Activity] {
    /// - Parameter organisation: nil for `default`.
    func activity(of name: String, in organisation: String?) -> Activity? {
        first { $0.assembly == name && $0.organisation == organisation ?? Ownership.standard }
    }
}

extension Release {
    /// `1a2b3c4d (main) Fix the cart, by Ada, 5m ago`
    var summary: String {
        let upload: String = "an upload" + (cause == .rollback ? "" : by.map { " by \(printable($0))" } ?? "")
        let restored: String? = [.rollback, .cancel, .failure].contains(cause) ? "restored" : nil
        let age: String? = time.map {
            [restored, "\(Words.age(since: $0)) ago"].compactMap(\.self).joined(separator: " ")
        }
        return [commit?.summaryWithAuthor ?? upload, age].compactMap(\.self).joined(separator: ", ")
    }
}

extension Activity {
    /// `1a2b3c4d has failed; #12 waits for a preview`; nil without either.
    var news: String? {
        var parts: [String] = repository?.fault == nil ? [] : ["its repository cannot be read"]
        if let deployment {
            let subject: String = deployment.source.commit?.shortID ?? "deployment \(deployment.number)"
            parts.append(subject + (deployment.hasEnded ? " has failed" : " is being deployed"))
        }
        parts += (waiting ?? []).map { "#\($0.number) waits for a preview" }
        return parts.isEmpty ? nil : parts.joined(separator: "; ")
    }

    /// Describes the deployment, the repository's fault and the previews, each under a label.
    var facts: [(label: String, text: String)] {
        var facts: [(label: String, text: String)] = []
        if let deployment {
            let source: String = deployment.source.commit?.summaryWithAuthor ?? deployment.source.summary
            let command = "megam deployments show \(deployment.arguments)"
            facts.append((deployment.hasEnded ? "failed" : "deploying", "\(source); \(command)"))
        }
        if let fault = repository?.fault { facts.append(("git", fault.text)) }
        for preview in previews ?? [] {
            let parts: [String?] = [preview.heading, preview.state.rawValue, preview.addresses.first]
            facts.append(("preview", parts.compactMap(\.self).joined(separator: ", ")))
        }
        for pull in waiting ?? [] {
            facts.append(("preview", "#\(pull.number)\(pull.title.map { " \($0)" } ?? ""), waits for a free place"))
        }
        return facts.map { ($0.label, printable($0.text)) }
    }
}

extension PreviewSummary {
    /// `#12 Fix the cart`, or the key.
    var heading: String { pullRequest.map { "#\($0)" + (title.map { " \($0)" } ?? "") } ?? key }
}

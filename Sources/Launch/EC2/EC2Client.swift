import CloudCalls
import CloudModel
import Synchronization

/// Calls EC2's Query API.
final class EC2Client: Sendable {
    private static let mostPages = 1000

    let signer: Signer
    private let endpoint: Endpoint
    private let link: CloudLink
    /// The seconds by which AWS's clock is ahead of ours.
    private let clockOffset = Atomic(0)

    init(_ settings: DriverSettings, link: CloudLink) throws(CloudError) {
        signer = try Signer(settings)
        let domain = signer.region.hasPrefix("cn-") ? "amazonaws.com.cn" : "amazonaws.com"
        endpoint = try Endpoint(
            settings["endpoint"] ?? "https://ec2.\(signer.region).\(domain)", setting: "endpoint",
            allowsHTTP: settings.flag("allow-http") ?? false)
        self.link = link
    }

    /// Every change that the driver asks for can be repeated: it has a token, a unique name or an id.
    ///
    /// - Parameter tolerated: the error codes for which the answer is an element without children.
    func call(_ action: String, _ fields: [String: String], tolerating tolerated: [String] = [])
        async throws(CloudError) -> XMLTree
    {
        let form = fields.merging(["Action": action, "Version": "2016-11-15"]) { $1 }
        let body = Array(Endpoint.form(form).utf8)
        let reads = action.hasPrefix("Describe") || action.hasPrefix("Get")
        var attempts = Attempts(reads ? .reads : .changesOnce, link: link)
        while true {
            let time = link.now() + clockOffset.load(ordering: .relaxed)
            let headers = signer.headers(for: body, to: endpoint, at: time)
            let answer: CloudLink.Answer
            do { answer = try await link.send(.init("POST", endpoint.url, headers: headers, body: body)) } catch {
                try await attempts.pause(after: error)
                continue
            }
            let root = XMLTree.parse(answer.body)
            if answer.status == 200, let root, root.name == "\(action)Response" { return root }
            let problem = root?.items("Errors").first ?? root?.element(at: ["Error"])
            guard let code = problem?["Code"] else {
                try await attempts.pause(after: strangeAnswer(status: answer.status))
                continue
            }
            if tolerated.contains(code) { return XMLTree(name: code) }
            let message = (problem?["Message"] ?? "").hiding([signer.secret, signer.sessionToken])
            let error = CloudError.ec2(code: code, message: message, status: answer.status, form: form)
            let wasSkewed = error.kind == .credentials && adoptClock(of: answer, signedAt: time)
            // A new group takes a moment to reach all of EC2's servers.
            try await attempts.pause(after: error, isCured: wasSkewed || code == "InvalidGroup.NotFound")
        }
    }

    /// Returns the members of the list `set` from all pages.
    func describe(
        _ action: String, _ set: String, _ fields: [String: String] = [:], filters: [String: String] = [:]
    ) async throws(CloudError) -> [XMLTree] {
        var fields = fields
        for (index, filter) in filters.sorted(by: { $0.key < $1.key }).enumerated() {
            fields["Filter.\(index + 1).Name"] = filter.key
            fields["Filter.\(index + 1).Value.1"] = filter.value
        }
        var items: [XMLTree] = []
        for _ in 0..<Self.mostPages {
            // A page may be empty and still have a successor.
            let page = try await call(action, fields)
            items += page.items(set)
            guard let token = page["nextToken"] else { return items }
            guard fields.updateValue(token, forKey: "NextToken") != token else { break }
        }
        throw CloudError(.refused, "ec2:\(action)", detail: "its pages do not end")
    }

    /// AWS refuses a signature whose time is five minutes off. Returns whether that was the cause.
    private func adoptClock(of answer: CloudLink.Answer, signedAt time: Int) -> Bool {
        guard let theirs = answer.headers["date"].flatMap(Signer.time(ofHTTPDate:)), abs(theirs - time) > 240 else {
            return false
        }
        clockOffset.store(theirs - link.now(), ordering: .relaxed)
        return true
    }

    private func strangeAnswer(status: Int) -> CloudError {
        let detail = "\(endpoint.url) answers HTTP \(status), but not as EC2 does"
        if status == 429 { return CloudError(.throttled, detail: detail) }
        if status == 200 || status >= 500 { return CloudError(.noAnswer, detail: detail) }
        return CloudError(.setting, "endpoint", detail: detail)
    }
}

import AWSProtocol
import CloudModel

/// Calls the Query API of EC2 or of IAM.
struct QueryClient: Sendable {
    private static let mostPages = 1000
    /// A new group, address or role takes a moment to reach all of AWS's servers.
    private static let codesOfDelay = ["InvalidGroup.NotFound", "InvalidAllocationID.NotFound", "NoSuchEntity"]

    let service: AWSService
    let version: String
    /// The setting that names the service's URL.
    let setting: String
    let session: AWSSession

    /// - Parameters:
    ///   - tolerated: the error codes for which the answer is an element without children.
    ///   - effect: that of a change. Most can be repeated, because they have a token, a unique name or an id.
    func call(
        _ action: String, _ fields: [String: String], tolerating tolerated: [String] = [],
        effect: Attempts.Effect = .changesOnce
    ) async throws(CloudError) -> XMLTree {
        let form = fields.merging(["Action": action, "Version": version]) { $1 }
        let reads = action.hasPrefix("Describe") || action.hasPrefix("Get")
        var attempts = Attempts(reads ? .reads : effect, link: session.link)
        var hasRenewedKey = false
        while true {
            let key: AccessKey
            do { key = try await session.key() } catch { throw attempts.outcome(after: error) }
            let time = await session.now
            let request = Signer(key: key, service: service).request(Endpoint.form(form), at: time)
            let answer: CloudLink.Answer
            do { answer = try await session.link.send(request) } catch {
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
            let message = (problem?["Message"] ?? "").hiding([key.secret, key.sessionToken])
            var error = CloudError.ec2(
                code: code, message: message, status: answer.status, form: form, service: service.name)
            var isCured = Self.codesOfDelay.contains(code)
            if error.kind == .credentials {
                error.advice = session.source.advice ?? error.advice
                isCured = await session.adoptClock(of: answer, signedAt: time)
                if !isCured, !hasRenewedKey {
                    hasRenewedKey = true
                    isCured = await session.discard(key)
                }
            }
            try await attempts.pause(after: error, isCured: isCured)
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
        throw CloudError(.refused, "\(service.name):\(action)", detail: "its pages do not end")
    }

    private func strangeAnswer(status: Int) -> CloudError {
        let detail = "\(service.endpoint.url) answers HTTP \(status), but not as \(service.name.uppercased()) does"
        if status == 429 { return CloudError(.throttled, detail: detail) }
        if status == 200 || (status >= 500 && status != 501) { return CloudError(.noAnswer, detail: detail) }
        return CloudError(.setting, setting, detail: detail)
    }
}

/// Returns nil if the credentials may not make a call, or if the cloud lacks it. Other failures are thrown.
func ifPermitted<Value>(_ call: () async throws -> Value?) async throws(CloudError) -> Value? {
    do { return try await call() } catch {
        if let error = error as? CloudError, error.isPassing || error.kind == .credentials { throw error }
        return nil
    }
}

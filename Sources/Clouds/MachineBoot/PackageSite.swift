import CloudModel
import NIOCore
import WebClient

/// A folder on a web server with the packages and their `SHA256SUMS`.
package enum PackageSite {
    package static let digestsFile = "SHA256SUMS"

    /// Returns the text of the digests. The error's detail is a whole sentence.
    package static func digests(at base: String, environment: [String: String]) async throws(CloudError) -> String {
        // The URL goes into the user data of every machine.
        guard !base.contains("@"), let url = WebURL(base + (base.hasSuffix("/") ? "" : "/") + digestsFile) else {
            throw CloudError(.setting, "--packages", detail: "the URL must be http or https, without a user")
        }
        let web = WebClient(proxies: ProxyRules(environment: environment), connectTimeout: .seconds(10))
        let reason: String
        do {
            let answer = try await web.request(url, timeout: .seconds(30))
            if answer.status == 200 { return String(decoding: answer.body, as: UTF8.self) }
            reason = "HTTP \(answer.status)"
        } catch { reason = "\(error)" }
        throw CloudError(.setting, "--packages", detail: "\(digestsFile) cannot be fetched from \(base): \(reason)")
    }
}

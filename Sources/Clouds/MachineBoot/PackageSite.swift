import CloudModel
import NIOCore
import WebClient

/// A folder on a web server with the packages, their `SHA256SUMS`, and perhaps its signature.
package struct PackageSite: Sendable {
    /// The text of `SHA256SUMS`.
    package let sums: String
    /// Nil if the folder has no signature.
    package let signed: SignedSums?

    /// The files of the highest version.
    package var newestBuild: [PackageFile] { PackageFile.newestBuild(among: PackageFile.listed(in: sums)) }

    /// Fetches the sums and the signature. The error's detail is a whole sentence.
    package static func read(at base: String, environment: [String: String]) async throws(CloudError) -> PackageSite {
        let web = WebClient(proxies: ProxyRules(environment: environment), connectTimeout: .seconds(10))
        let list = try await fetch(SignedSums.sumsFile, at: base, by: web)
        guard list.status == 200 else { throw failure(SignedSums.sumsFile, at: base, "HTTP \(list.status)") }
        let sums = String(decoding: list.body, as: UTF8.self)
        // For a missing file, servers also answer 403, or a page of their own.
        let signature = try await fetch(SignedSums.signatureFile, at: base, by: web)
        guard signature.status == 200, signature.body.count == SignedSums.signatureBytes else {
            return PackageSite(sums: sums, signed: nil)
        }
        let key = try await fetch(SignedSums.keyFile, at: base, by: web)
        let pem = String(decoding: key.body, as: UTF8.self)
        return PackageSite(sums: sums, signed: SignedSums(sums: sums, signature: signature.body, key: pem))
    }

    /// Throws if the server has failed, because that does not show whether it has the file.
    private static func fetch(_ name: String, at base: String, by web: WebClient) async throws(CloudError)
        -> WebClient.Answer
    {
        // The URL goes into the user data of every machine.
        guard !base.contains("@"), let url = WebURL(base + (base.hasSuffix("/") ? "" : "/") + name) else {
            throw CloudError(.setting, "--packages", detail: "the URL must be http or https, without a user")
        }
        let reason: String
        do {
            let answer = try await web.request(url, timeout: .seconds(30))
            if answer.status < 500, answer.status != 429 { return answer }
            reason = "HTTP \(answer.status)"
        } catch WebClient.Failure.unreachable(let why), WebClient.Failure.unacceptable(let why) {
            reason = why
        } catch WebClient.Failure.timedOut {
            reason = "the server does not answer in time"
        } catch { reason = "\(error)" }
        throw failure(name, at: base, reason)
    }

    private static func failure(_ name: String, at base: String, _ reason: String) -> CloudError {
        CloudError(.setting, "--packages", detail: "\(name) cannot be fetched from \(base): \(reason)")
    }
}

import ACME
import Certificates
import IngressModel
import IngressPlanning
import LaunchModel
import Waiting

/// Carries out one ``AcmeTask`` at the ACME service.
struct AcmeTaskRunner: Sendable {
    struct Result: Sendable {
        var outcome: Outcome
        var certificate: IngressCertificate?
    }

    /// The time limit of one task. Only a few tasks run at once, so a very slow ACME service must not hold one for ever.
    private static let deadline = Duration.seconds(600)

    let settings: AcmeSettings
    let key: PrivateKey
    let account: String?
    let externalKey: String?
    let environment: [String: String]

    func run(_ task: AcmeTask) async -> Result {
        let late = Result(outcome: .failed(Cause.acmeUnreachable(detail: "it has not finished in ten minutes")))
        do { return try await within(Self.deadline) { try await perform(task) } ?? late } catch {
            return Result(outcome: failure(error))
        }
    }

    private func perform(_ task: AcmeTask) async throws -> Result {
        let link = AcmeLink(trusting: settings.trusted, environment: environment)
        var client = try await AcmeClient(directory: settings.directory, key: key, account: account, link: link)
        switch task {
        case .registration:
            let external = settings.externalID.flatMap { ExternalAccount(id: $0, key: externalKey ?? "") }
            let url = try await client.register(contact: settings.contact, external: external)
            return Result(outcome: .registered(url: url, terms: client.terms?.shortened))
        case .order(let host):
            let credentials = try await client.order(host)
            var facts = CertificateFacts(.acme, of: credentials.leaf)
            facts.origin = settings.directory
            let certificate = IngressCertificate(chain: credentials.chain, key: credentials.key.pem)
            return Result(outcome: .issued(facts), certificate: certificate)
        }
    }

    private func failure(_ error: any Error) -> Outcome {
        let error = error as? AcmeError ?? AcmeError(.unreachable, "\(error)")
        let cause =
            switch error.kind {
            case .unreachable: Cause.acmeUnreachable(detail: error.detail)
            case .refused, .accountUnknown: Cause.acmeRefused(detail: error.detail)
            case .rateLimited: Cause.acmeRateLimited(detail: error.detail)
            case .challengeFailed: Cause.challengeFailed(detail: error.detail)
            }
        return .failed(
            cause,
            retryAt: error.retryAfterSeconds.map { Timestamp.now.adding(seconds: Int64($0)) },
            isAccountLost: error.kind == .accountUnknown)
    }
}

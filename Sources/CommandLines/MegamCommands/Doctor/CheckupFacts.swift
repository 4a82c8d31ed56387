import CloudModel
import CloudOperations
import Foundation
import GatewayClient
import HostPort
import IngressModel
import LaunchModel
import Operations

/// Everything that a cluster says about itself for a checkup. A voter also sends it by SSH, so new fields must be optional.
struct CheckupFacts: Codable, Sendable {
    /// The reason why a part could not be read.
    struct Gap: Codable, Sendable {
        enum Part: String, Codable, Sendable { case status, routes, certificates, bucket, nodes }

        var part: Part
        /// The gateway's status, if it has refused.
        var status: Int?
        var detail: String
    }

    var domain: DomainStatus
    var check: ClusterCheck?
    var routes: [RouteSummary] = []
    var certificates: [CertificateSummary] = []
    var hasAcme, hasEngine: Bool?
    var openIncidents = 0
    /// nil if the cluster has none, or with a gap.
    var bucket: OffsiteStatus?
    var gaps: [Gap] = []

    /// The host names that must lead to the cluster. The domain counts as `*.DOMAIN`.
    var hosts: [String] {
        let ofRoutes = routes.filter { $0.assembly != nil }.compactMap { RouteClaim.host(of: $0.address) }
        let ofPage = domain.page.compactMap { URL(string: $0)?.host }
        let ofDomain: [String] = domain.domain.map { ["*." + $0] } ?? []
        let all = Set(ofRoutes + ofPage + ofDomain)
        return all.filter { !$0.isEmpty && !$0.contains(":") && !IPNetwork.isAddress($0) }.sorted()
    }
}

extension CheckupFacts {
    /// Throws only if the cluster does not answer at all.
    init(askingIn session: Session) async throws {
        self.init(domain: try await session.routing.domain())
        do {
            let status = try await session.incidents.status()
            hasEngine = status.engine != nil
            openIncidents = status.incidents.count
        } catch { note(error, about: .status) }
        do { routes = try await session.routing.routes(of: nil) } catch { note(error, about: .routes) }
        do { certificates = try await session.routing.certificates() } catch { note(error, about: .certificates) }
        if let acme = try? await session.routing.acme() { hasAcme = acme.settings != nil }
        do { bucket = try await session.upkeep.offsite().status } catch { note(error, about: .bucket) }
        do { check = try await session.checkNodes() } catch { note(error, about: .nodes) }
    }

    private mutating func note(_ error: any Error, about part: Gap.Part) {
        gaps.append(Gap(part: part, status: (error as? GatewayError)?.status, detail: "\(error)".printable(limit: 300)))
    }
}

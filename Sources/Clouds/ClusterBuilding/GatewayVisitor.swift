import ClusterPlanning
import Foundation
import GatewayClient
import MachineBoot

/// Logs in to a cluster as its first admin, with the help of root on one voter.
package struct GatewayVisitor: Sendable {
    /// The result of a login.
    package struct Visit: Sendable {
        /// It has the addresses and the domain of today.
        package var entry: ClusterEntry
        /// Nil if this computer reaches the cluster only by its jump host.
        package var session: String?
        /// Why there is no session.
        package var failure: String?
        /// An unused login link for the person. A second link was used to open `session`.
        package var link: String
        /// The certificates of the cluster's authority, as PEM.
        package var authority: String
    }

    private static let linkPath = "/#/login?token="

    private let entry: ClusterEntry
    private let target: ShellTarget
    private let shell: SecureShell

    package init(_ entry: ClusterEntry, at target: ShellTarget, shell: SecureShell) {
        self.entry = entry
        self.target = target
        self.shell = shell
    }

    private var remote: RemoteShell { RemoteShell(target, shell) }

    /// Gets two links and the authority by SSH, and logs in by the first link over HTTPS.
    ///
    /// - Parameter known: the authority of an earlier login. It alone counts if the machine's host key is not known.
    package func visit(trusting known: String? = nil) async throws(BuildProblem) -> Visit {
        let parts = try await linksAndAuthority().split(separator: "\n", maxSplits: 2).map(String.init)
        let tokens = parts.prefix(2).compactMap { $0.components(separatedBy: Self.linkPath).dropFirst().first }
            .filter { $0.utf8.allSatisfy { $0 > 0x20 && $0 < 0x7f } }
        guard parts.count == 3, tokens.count == 2 else {
            throw BuildProblem(.creator, detail: "the gateway of \(target.machine) gives no link; use megam login URL")
        }
        let authority = !target.isVerified ? known ?? entry.authority ?? "" : parts[2]
        var present = entry
        if !target.isVerified {
            // Nothing that this machine says counts until the known authority has vouched for the gateway.
            present.url = ClusterRecord.url(of: entry.host)
        } else if entry.addresses != nil, let report = try? await remote.report() {
            present.follow(report)
            // The first address may be that of a server which is down.
            if let own = entry.servers?.first(where: { $0.name == target.machine })?.publicAddress {
                present.url = ClusterRecord.url(of: own)
            }
        }
        let start = present.url + Self.linkPath
        guard entry.addresses != nil || parts[0].hasPrefix(start), let address = GatewayAddress(present.url) else {
            throw BuildProblem(.creator, detail: "the gateway is not at \(present.url) any more; use megam login URL")
        }
        let (session, failure) = try await logIn(at: address, by: tokens[0], trusting: authority)
        return Visit(entry: present, session: session, failure: failure, link: start + tokens[1], authority: authority)
    }

    private func linksAndAuthority() async throws(BuildProblem) -> String {
        do { return try await remote.run("make a login link", ShellFile.loginLinks.text()) } catch {
            guard error.kind == .command else { throw error }
            throw BuildProblem(.gateway, machine: target.machine, detail: error.output.last ?? "")
        }
    }

    /// Logs in over HTTPS. A jump host forwards only SSH, so behind one a failed login is returned and not thrown. The same
    /// holds for a person's own server, whose SSH configuration may name a jump host.
    private func logIn(at address: GatewayAddress, by token: String, trusting authority: String)
        async throws(BuildProblem) -> (session: String?, failure: String?)
    {
        struct Session: Decodable { var token: String }
        let authorities = try shell.write(authority, as: "ca.crt")
        let gateway = GatewayClient(address, token: nil, authorities: authorities, timeout: .seconds(10))
        let deadline = ContinuousClock.now + .seconds(20)
        var failure: String?
        repeat {
            do {
                let session: Session = try await gateway.send(.post, ["session"], body: ["token": token])
                return (session.token, nil)
            } catch {
                guard target.isVerified else {
                    throw BuildProblem(
                        .gateway,
                        detail:
                            "\(error); if the authority was rotated, run megam clusters recover \(entry.url)"
                    )
                }
                guard entry.jump != nil || entry.servers != nil else {
                    throw BuildProblem(.gateway, detail: "\(error)")
                }
                failure = "\(error)"
            }
        } while (try? await Task.sleep(for: .seconds(1))) != nil && ContinuousClock.now < deadline
        return (nil, failure)
    }
}

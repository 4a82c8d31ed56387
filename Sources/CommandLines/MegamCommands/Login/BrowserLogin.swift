import AccountModel
import GatewayClient
import Waiting

/// Logs in by a person's approval on the web UI. The browser may be on another machine, so megam opens no port.
struct BrowserLogin {
    let gateway: GatewayClient
    let environment: [String: String]
    let console: any Console

    /// Returns nil if the gateway is of release 0.4, which has no such login.
    func offer() async throws -> SignOnOffer? {
        do {
            let offer: SignOnOffer = try await gateway.get(["sign-on"])
            return offer
        } catch let error as GatewayError where error.status == 404 {
            return nil
        }
    }

    /// Shows the code, and returns the session's token once it is approved.
    func token(after offer: SignOnOffer) async throws -> String {
        let secret = Cryptography.randomText(bytes: 32)
        let page: String = (offer.pageURL ?? "\(gateway.address)/") + "#/approve"
        let code = ApprovalCode(ofSecret: secret)
        console.writeError("Open \(printable(page)) in a browser on any device, and enter this code:\n    \(code)\n")
        DesktopBrowser.open(page, environment, console)
        var session: NewSession?
        try await poll(every: .seconds(1), atMost: .seconds(600), pausingFirst: true) {
            session = try await approvedSession(of: secret)
            return session != nil
        }
        guard let token = session?.token else {
            throw CommandFailure(.failed, "nobody has approved the code within ten minutes; run megam login again")
        }
        return token
    }

    private func approvedSession(of secret: String) async throws -> NewSession? {
        do {
            let login = Login(approval: secret)
            let session: NewSession = try await gateway.send(.post, ["session"], body: login, mayRepeat: true)
            return session
        } catch let error as GatewayError where error.cause?.code == .approvalPending {
            return nil
        }
    }
}

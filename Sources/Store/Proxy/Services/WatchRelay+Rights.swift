import EtcdAPI
import EtcdClient
import Foundation
import GRPC
import NIOCore

/// Ends the watches that have lost their right in front of etcd, which lets them run on. A member of gulpd ends them itself.
extension WatchRelay {
    /// Returns the gate for a login's new stream; nil if its events pass at once.
    func gate(for login: Login, on link: MemberLink) -> WatchGate? {
        guard !link.isGulpd, login.credentials.hasCredentials else { return nil }
        return WatchGate(
            mayRead: { [self] feed, completion in
                guard let subject = login.coalescer.subject(ofFeed: feed) else { return completion(true) }
                askForRight(to: subject, of: login) { error in
                    guard let error else { return completion(true) }
                    if error.loginReason == .permissionDenied { return completion(false) }
                    // The next tick creates the watches again, and the member then says what is wrong.
                    login.disconnect()
                }
            },
            pass: { [self] answer in
                deliver(answer, of: login, on: link)
                if login.gate?.waitingBytes == 0 { login.stream?.setPaused(false) }
            })
    }

    /// Asks about one watch of a login. That uses its token, which would else lapse while its watches are quiet. For
    /// the watches without a token, it shows whether logins have been switched on.
    func sampleRight(of login: Login) {
        guard upstream.monitor.link?.isGulpd == false, !login.isSampling, let subject = login.coalescer.anySubject
        else { return }
        login.isSampling = true
        askForRight(to: subject, of: login) { error in
            login.isSampling = false
            if error?.loginReason == .userNameEmpty { login.disconnect() }
        }
    }

    /// Sends a transaction whose read is in the branch that is not taken. The member judges it, but reads nothing.
    /// - Parameter completion: gets the error, if any. It is not called once the login's stream has ended.
    private func askForRight(
        to subject: Etcdserverpb_WatchCreateRequest, of login: Login, _ completion: @escaping (EtcdError?) -> Void
    ) {
        var range = Etcdserverpb_RangeRequest()
        range.key = subject.key.isEmpty ? Data([0]) : subject.key
        range.rangeEnd = subject.rangeEnd
        range.serializable = true
        var transaction = Etcdserverpb_TxnRequest()
        transaction.failure = [.with { $0.requestRange = range }]
        guard let stream = login.stream else { return }
        let call = UpstreamCall(.transaction, ByteBuffer(encoding: transaction), login.credentials) { outcome in
            guard login.stream === stream else { return }
            guard case .failure(let status) = outcome else { return completion(nil) }
            completion(EtcdError(status.code, status.message))
        }
        call.hasMembersKeys = true
        call.isWanted = { login.stream === stream }
        upstream.submit(call)
    }
}

import EtcdAPI
import Foundation
import GRPC
import MemberIdentity
import NIOCore

/// The request for `/new` as a put of the token's size. So only a caller that may write that key makes a token.
struct NewToken: HTTPCallForm {
    let request: ByteBuffer
    private let url: String

    init(size: Int, base: MemberURL) {
        let token = DiscoveryProtocol.newToken()
        var put = Etcdserverpb_PutRequest()
        put.key = Data(TokenKeys(token).size.utf8)
        put.value = Data("\(size)".utf8)
        request = ByteBuffer(bytes: (try? put.serializedBytes()) ?? [UInt8]())
        url = "\(base)/\(token)"
    }

    var isStream: Bool { false }
    var headers: [(String, String)] { [("Content-Type", "text/plain; charset=utf-8"), ("Cache-Control", "no-store")] }

    func body(of message: ByteBuffer) -> ByteBuffer { ByteBuffer(string: url) }

    func failure(_ status: GRPCStatus) -> (httpStatus: Int, body: ByteBuffer) {
        // The request is well-formed, so an invalid argument is a missing or outdated token.
        guard [.invalidArgument, .unauthenticated, .permissionDenied].contains(status.code) else {
            return (503, ByteBuffer(string: "\(status.message)\n"))
        }
        let advice = "run `gulpctl discovery new` as a user who may write /_etcd/registry/"
        return (status.code == .permissionDenied ? 403 : 401, ByteBuffer(string: "\(status.message); \(advice)\n"))
    }
}

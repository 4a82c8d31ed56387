import EtcdAPI
import GRPC
import MemberIdentity
import NIOCore
import Replica

/// `etcdserverpb.Cluster`: lists and changes the members.
final class ClusterService: APIService {
    static var methods: [ServiceMethod<ClusterService>] {
        [
            .init(
                "/etcdserverpb.Cluster/MemberList", memberList, needs: .right(.memberList),
                json: (
                    ["cluster/member/list"], Etcdserverpb_MemberListRequest.self, Etcdserverpb_MemberListResponse.self
                )),
            .init(
                "/etcdserverpb.Cluster/MemberAdd", memberAdd, needs: .right(.changeMembers),
                json: (["cluster/member/add"], Etcdserverpb_MemberAddRequest.self, Etcdserverpb_MemberAddResponse.self)),
            .init(
                "/etcdserverpb.Cluster/MemberRemove", memberRemove, needs: .right(.changeMembers),
                json: (
                    ["cluster/member/remove"], Etcdserverpb_MemberRemoveRequest.self,
                    Etcdserverpb_MemberRemoveResponse.self
                )),
            .init(
                "/etcdserverpb.Cluster/MemberUpdate", memberUpdate, needs: .right(.changeMembers),
                json: (
                    ["cluster/member/update"], Etcdserverpb_MemberUpdateRequest.self,
                    Etcdserverpb_MemberUpdateResponse.self
                )),
            .init(
                "/etcdserverpb.Cluster/MemberPromote", memberPromote, needs: .right(.changeMembers),
                json: (
                    ["cluster/member/promote"], Etcdserverpb_MemberPromoteRequest.self,
                    Etcdserverpb_MemberPromoteResponse.self
                )),
        ]
    }

    private static let mostPeerURLs = 16
    private static let longestURLBytes = 1024

    private let calls: PendingCalls
    /// The changes that wait for their answers.
    private var changes: [RPCCall: MemberListChange] = [:]

    init(_ calls: PendingCalls) { self.calls = calls }

    private func memberList(_ message: ByteBuffer, _ call: RPCCall) throws(GRPCStatus) {
        let request = try decode(Etcdserverpb_MemberListRequest.self, message)
        calls.read(.memberList, for: call, request.linearizable ? .linearizable : .serializable)
    }

    private func memberAdd(_ message: ByteBuffer, _ call: RPCCall) throws(GRPCStatus) {
        let request = try decode(Etcdserverpb_MemberAddRequest.self, message)
        let member = MemberAttributes(
            id: MemberID(.random(in: 1 ... .max)), name: "", peerURLs: try checked(request.peerUrls),
            clientURLs: [], isLearner: request.isLearner)
        try propose(.add(member), message, call)
    }

    private func memberRemove(_ message: ByteBuffer, _ call: RPCCall) throws(GRPCStatus) {
        let request = try decode(Etcdserverpb_MemberRemoveRequest.self, message)
        try propose(.remove(MemberID(request.id)), message, call)
    }

    private func memberUpdate(_ message: ByteBuffer, _ call: RPCCall) throws(GRPCStatus) {
        let request = try decode(Etcdserverpb_MemberUpdateRequest.self, message)
        try propose(.update(MemberID(request.id), peerURLs: checked(request.peerUrls)), message, call)
    }

    private func memberPromote(_ message: ByteBuffer, _ call: RPCCall) throws(GRPCStatus) {
        let request = try decode(Etcdserverpb_MemberPromoteRequest.self, message)
        try propose(.promote(MemberID(request.id)), message, call)
    }

    private func propose(_ change: MemberListChange, _ message: ByteBuffer, _ call: RPCCall) throws(GRPCStatus) {
        try calls.propose(change, for: call, requestBytes: message.readableBytes)
        changes[call] = change
    }

    /// Returns the peer URLs sorted, as etcd keeps them. Throws for a URL that no member could dial.
    private func checked(_ texts: [String]) throws(GRPCStatus) -> [String] {
        guard (1...Self.mostPeerURLs).contains(texts.count) else { throw .invalidMemberURLs }
        var urls: Set<String> = []
        for text in texts {
            guard text.utf8.count <= Self.longestURLBytes, let url = try? MemberURL(text), !url.host.isEmpty,
                url.scheme.isLocalSocket || url.port != 0
            else { throw .invalidMemberURLs }
            if url.scheme.isSecure { try refuseIfAMemberLacksTLS(url) }
            if calls.access.isClosed, !url.scheme.isSecure {
                throw GRPCStatus(
                    .invalidArgument,
                    "peerURLs: the members of a secure cluster speak only TLS, so none could be at \(url); write it with https://"
                )
            }
            urls.insert(url.text)
        }
        return urls.sorted()
    }

    /// TLS came with the same release as logins. An older member could never dial the URL.
    private func refuseIfAMemberLacksTLS(_ url: MemberURL) throws(GRPCStatus) {
        let older = calls.member.overview.members.filter { !$0.clientURLs.isEmpty && $0.protocolVersion < .logins }
        guard !older.isEmpty else { return }
        let names = older.map(\.name).joined(separator: ", ")
        throw GRPCStatus(
            .failedPrecondition, "peerURLs: \(url) needs TLS, which these members lack: \(names); upgrade them first")
    }

    func answer(_ waiting: PendingCall, _ body: LoopAnswer.Body, _ header: ResponseHeader) {
        let change = changes.removeValue(forKey: waiting.call)
        if case .membersUnchanged(let error) = body, let change {
            return waiting.call.finish(GRPCStatus(error.refined(for: change, among: calls.member.overview.members)))
        }
        guard case .members(let members) = body else { return waiting.call.finish(body.failure) }
        // The answers to List, Remove, Update and Promote have the same fields.
        var list = Etcdserverpb_MemberListResponse()
        // etcd leaves the revision out of this service's headers.
        list.header = header.message
        list.header.revision = 0
        list.members = members.map(\.message)
        guard case .add(let added) = change else { return waiting.call.respond(list) }
        var response = Etcdserverpb_MemberAddResponse()
        response.header = list.header
        response.member = added.message
        response.members = list.members
        waiting.call.respond(response)
    }

    func end(_ call: RPCCall, _ status: GRPCStatus?) {
        changes[call] = nil
        if let status { call.finish(status) }
    }
}

extension MemberAttributes {
    var message: Etcdserverpb_Member {
        var out = Etcdserverpb_Member()
        out.id = id.rawValue
        out.name = name
        out.peerUrls = peerURLs
        out.clientUrls = clientURLs
        out.isLearner = isLearner
        return out
    }
}

import EtcdAPI
import TextParsing

/// The answer to a change of the members.
enum MemberChangeAnswer: Sendable {
    /// The cluster does not know the name yet; it is only printed.
    case added(name: String, Etcdserverpb_MemberAddResponse)
    case removed(UInt64, Etcdserverpb_MemberRemoveResponse)
    case updated(UInt64, Etcdserverpb_MemberUpdateResponse)
    case promoted(UInt64, Etcdserverpb_MemberPromoteResponse)

    fileprivate var cluster: (header: Etcdserverpb_ResponseHeader, members: [Etcdserverpb_Member]) {
        switch self {
        case .added(_, let response): (response.header, response.members)
        case .removed(_, let response): (response.header, response.members)
        case .updated(_, let response): (response.header, response.members)
        case .promoted(_, let response): (response.header, response.members)
        }
    }
}

/// The part of a format that shows changes of the members.
protocol MemberChangeFormat: Sendable {
    func bytes(_ answer: MemberChangeAnswer) throws(CommandFailure) -> [UInt8]
}

extension SimpleFormat {
    func bytes(_ answer: MemberChangeAnswer) -> [UInt8] {
        func padded(_ id: UInt64) -> Substring {
            (String(repeating: " ", count: 16) + String(id, radix: 16)).suffix(16)
        }
        func line(_ id: UInt64, _ verb: String) -> String {
            "Member \(padded(id)) \(verb) cluster \(padded(answer.cluster.header.clusterID))\n"
        }
        let text =
            switch answer {
            case .added(let name, let response):
                line(response.member.id, "added to") + Self.settings(of: name, response)
            case .removed(let id, _): line(id, "removed from")
            case .updated(let id, _): line(id, "updated in")
            case .promoted(let id, _): line(id, "promoted in")
            }
        return Array(text.utf8)
    }

    /// Returns the environment with which the new member starts.
    private static func settings(of name: String, _ response: Etcdserverpb_MemberAddResponse) -> String {
        let cluster = response.members.flatMap { member in
            member.peerUrls.map { "\(member.id == response.member.id ? name : member.name)=\($0)" }
        }
        return """

            ETCD_NAME=\(QuotedBytes.quote(name))
            ETCD_INITIAL_CLUSTER=\(QuotedBytes.quote(cluster.joined(separator: ",")))
            ETCD_INITIAL_ADVERTISE_PEER_URLS=\(QuotedBytes.quote(response.member.peerUrls.joined(separator: ",")))
            ETCD_INITIAL_CLUSTER_STATE="existing"

            """
    }
}

extension JSONFormat {
    func bytes(_ answer: MemberChangeAnswer) -> [UInt8] {
        var object = JSONObject()
        object.add("header", answer.cluster.header.json)
        if case .added(_, let response) = answer { object.add("member", response.member.json) }
        object.add("members", JSONObject.array(answer.cluster.members.map(\.json)))
        return object.line
    }
}

extension ProtobufFormat {
    func bytes(_ answer: MemberChangeAnswer) throws(CommandFailure) -> [UInt8] {
        switch answer {
        case .added(_, let response): try encode(response)
        case .removed(_, let response): try encode(response)
        case .updated(_, let response): try encode(response)
        case .promoted(_, let response): try encode(response)
        }
    }
}

extension FieldsFormat {
    func bytes(_ answer: MemberChangeAnswer) throws(CommandFailure) -> [UInt8] {
        throw CommandFailure("fields not supported as output format", .badFeature)
    }
}

extension TableFormat {
    func bytes(_ answer: MemberChangeAnswer) throws(CommandFailure) -> [UInt8] { throw Self.refusal }
}

extension Etcdserverpb_Member {
    var json: String {
        var object = JSONObject()
        object.add("ID", id)
        object.add("name", text: name)
        if !peerUrls.isEmpty { object.add("peerURLs", JSONObject.array(of: peerUrls)) }
        if !clientUrls.isEmpty { object.add("clientURLs", JSONObject.array(of: clientUrls)) }
        if isLearner { object.add("isLearner", "true") }
        return object.text
    }
}

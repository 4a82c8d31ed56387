import EtcdAPI

/// One method of the v3 API with its messages, for ``EtcdClient/call(_:_:timeout:mayRepeat:needsLeader:at:)``.
public struct EtcdMethod<Request: SwiftProtobuf.Message & Sendable, Response: SwiftProtobuf.Message & Sendable>:
    Sendable
{
    let path: String
    /// Asking twice is the same as asking once.
    let isRepeatable: Bool
    /// Reads the header of an answer, for the methods by which the client notices a restored store.
    var header: (@Sendable (Response) -> Etcdserverpb_ResponseHeader)?

    package init(path: String, isRepeatable: Bool, header: (@Sendable (Response) -> Etcdserverpb_ResponseHeader)? = nil)
    {
        self.path = path
        self.isRepeatable = isRepeatable
        self.header = header
    }
}

extension EtcdMethod where Request == Etcdserverpb_RangeRequest, Response == Etcdserverpb_RangeResponse {
    /// `KV.Range`.
    public static var range: Self { Self(path: "/etcdserverpb.KV/Range", isRepeatable: true, header: { $0.header }) }
}

extension EtcdMethod where Request == Etcdserverpb_PutRequest, Response == Etcdserverpb_PutResponse {
    /// `KV.Put`.
    public static var put: Self { Self(path: "/etcdserverpb.KV/Put", isRepeatable: false, header: { $0.header }) }
}

extension EtcdMethod where Request == Etcdserverpb_DeleteRangeRequest, Response == Etcdserverpb_DeleteRangeResponse {
    /// `KV.DeleteRange`.
    public static var deleteRange: Self {
        Self(path: "/etcdserverpb.KV/DeleteRange", isRepeatable: false, header: { $0.header })
    }
}

extension EtcdMethod where Request == Etcdserverpb_TxnRequest, Response == Etcdserverpb_TxnResponse {
    /// `KV.Txn`.
    public static var transaction: Self {
        Self(path: "/etcdserverpb.KV/Txn", isRepeatable: false, header: { $0.header })
    }
}

extension EtcdMethod where Request == Etcdserverpb_CompactionRequest, Response == Etcdserverpb_CompactionResponse {
    /// `KV.Compact`.
    public static var compact: Self { Self(path: "/etcdserverpb.KV/Compact", isRepeatable: false) }
}

extension EtcdMethod where Request == Etcdserverpb_LeaseGrantRequest, Response == Etcdserverpb_LeaseGrantResponse {
    /// `Lease.LeaseGrant`.
    public static var leaseGrant: Self {
        Self(path: "/etcdserverpb.Lease/LeaseGrant", isRepeatable: false, header: { $0.header })
    }
}

extension EtcdMethod where Request == Etcdserverpb_LeaseRevokeRequest, Response == Etcdserverpb_LeaseRevokeResponse {
    /// `Lease.LeaseRevoke`.
    public static var leaseRevoke: Self { Self(path: "/etcdserverpb.Lease/LeaseRevoke", isRepeatable: false) }
}

extension EtcdMethod
where Request == Etcdserverpb_LeaseKeepAliveRequest, Response == Etcdserverpb_LeaseKeepAliveResponse {
    /// A bidirectional stream that is used for one request and one answer. The server ends it after the client's half-close.
    public static var leaseKeepAlive: Self {
        Self(path: "/etcdserverpb.Lease/LeaseKeepAlive", isRepeatable: true, header: { $0.header })
    }
}

extension EtcdMethod
where Request == Etcdserverpb_LeaseTimeToLiveRequest, Response == Etcdserverpb_LeaseTimeToLiveResponse {
    /// `Lease.LeaseTimeToLive`.
    public static var leaseTimeToLive: Self { Self(path: "/etcdserverpb.Lease/LeaseTimeToLive", isRepeatable: true) }
}

extension EtcdMethod where Request == Etcdserverpb_LeaseLeasesRequest, Response == Etcdserverpb_LeaseLeasesResponse {
    /// `Lease.LeaseLeases`.
    public static var leases: Self { Self(path: "/etcdserverpb.Lease/LeaseLeases", isRepeatable: true) }
}

extension EtcdMethod where Request == Etcdserverpb_MemberAddRequest, Response == Etcdserverpb_MemberAddResponse {
    /// `Cluster.MemberAdd`.
    public static var memberAdd: Self { Self(path: "/etcdserverpb.Cluster/MemberAdd", isRepeatable: false) }
}

extension EtcdMethod where Request == Etcdserverpb_MemberRemoveRequest, Response == Etcdserverpb_MemberRemoveResponse {
    /// `Cluster.MemberRemove`.
    public static var memberRemove: Self { Self(path: "/etcdserverpb.Cluster/MemberRemove", isRepeatable: false) }
}

extension EtcdMethod where Request == Etcdserverpb_MemberUpdateRequest, Response == Etcdserverpb_MemberUpdateResponse {
    /// `Cluster.MemberUpdate`.
    public static var memberUpdate: Self { Self(path: "/etcdserverpb.Cluster/MemberUpdate", isRepeatable: false) }
}

extension EtcdMethod
where Request == Etcdserverpb_MemberPromoteRequest, Response == Etcdserverpb_MemberPromoteResponse {
    /// `Cluster.MemberPromote`.
    public static var memberPromote: Self { Self(path: "/etcdserverpb.Cluster/MemberPromote", isRepeatable: false) }
}

extension EtcdMethod where Request == Etcdserverpb_MemberListRequest, Response == Etcdserverpb_MemberListResponse {
    /// `Cluster.MemberList`.
    public static var memberList: Self { Self(path: "/etcdserverpb.Cluster/MemberList", isRepeatable: true) }
}

extension EtcdMethod where Request == Etcdserverpb_StatusRequest, Response == Etcdserverpb_StatusResponse {
    /// `Maintenance.Status`.
    public static var status: Self { Self(path: "/etcdserverpb.Maintenance/Status", isRepeatable: true) }
}

extension EtcdMethod where Request == Etcdserverpb_HashKVRequest, Response == Etcdserverpb_HashKVResponse {
    /// `Maintenance.HashKV`.
    public static var hashKV: Self { Self(path: "/etcdserverpb.Maintenance/HashKV", isRepeatable: true) }
}

extension EtcdMethod where Request == Etcdserverpb_AlarmRequest, Response == Etcdserverpb_AlarmResponse {
    /// Lists, raises or disarms alarms; doing any of these twice is the same as once.
    public static var alarm: Self { Self(path: "/etcdserverpb.Maintenance/Alarm", isRepeatable: true) }
}

extension EtcdMethod where Request == Etcdserverpb_MoveLeaderRequest, Response == Etcdserverpb_MoveLeaderResponse {
    /// `Maintenance.MoveLeader`.
    public static var moveLeader: Self { Self(path: "/etcdserverpb.Maintenance/MoveLeader", isRepeatable: false) }
}

extension EtcdMethod where Request == Etcdserverpb_DefragmentRequest, Response == Etcdserverpb_DefragmentResponse {
    /// `Maintenance.Defragment`.
    public static var defragment: Self { Self(path: "/etcdserverpb.Maintenance/Defragment", isRepeatable: false) }
}

extension EtcdMethod where Request == Etcdserverpb_WatchRequest, Response == Etcdserverpb_WatchResponse {
    /// `Watch.Watch`: a stream both ways, for ``EtcdClient/open(_:needsLeader:timeout:)``. ``EtcdClient/watch(_:from:options:)`` is more
    /// than it: one stream for all watches, and another when that is lost.
    public static var watch: Self { Self(path: "/etcdserverpb.Watch/Watch", isRepeatable: true) }
}

extension EtcdMethod where Request == Etcdserverpb_AuthenticateRequest, Response == Etcdserverpb_AuthenticateResponse {
    /// `Auth.Authenticate`. To check a password takes the server long on purpose: it is not asked again before it has answered.
    public static var authenticate: Self { Self(path: "/etcdserverpb.Auth/Authenticate", isRepeatable: false) }
}

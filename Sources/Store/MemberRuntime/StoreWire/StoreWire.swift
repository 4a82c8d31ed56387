/// Translates between the store's values and the bytes of etcd's v3 API.
///
/// `EtcdServer` uses it on the event loops, and `MemberRuntime` on the threads that encode large answers. Frequent messages
/// are read and written by hand (``ProtoReader``, ``FieldWriter``); swift-protobuf handles the others.
/// The module holds no state and does no I/O.

import EtcdAPI
import Foundation
import Logging
import MemberIdentity

/// A token in a running etcd or gulpd, by etcd's v3 discovery protocol.
struct StoreRegistry: Registry {
    let token: String
    let store: StoreConnection
    let logger: Logger

    var label: String { "--discovery-token \(token)" }
    private var keys: TokenKeys { TokenKeys(token) }
    /// "0" follows the slash in which the prefix ends.
    private var members: (key: Data, end: Data) { (Data(keys.members.utf8), Data("\(keys.members.dropLast())0".utf8)) }

    func read(_ path: String) async throws -> String? {
        var request = Etcdserverpb_RangeRequest()
        request.key = Data((keys.prefix + path).utf8)
        let response: Etcdserverpb_RangeResponse = try await store.call("KV/Range", request)
        return response.kvs.first.map { String(decoding: $0.value, as: UTF8.self) }
    }

    func write(_ note: Note, _ value: String) async throws {
        let _: Etcdserverpb_PutResponse = try await store.call("KV/Put", put(keys.prefix + note.path, value))
    }

    func list() async throws -> Listing {
        var request = Etcdserverpb_RangeRequest()
        (request.key, request.rangeEnd) = members
        let response: Etcdserverpb_RangeResponse = try await store.call("KV/Range", request)
        var listing = Listing(entries: [], index: response.header.revision)
        for record in response.kvs {
            let id = String(decoding: record.key.dropFirst(request.key.count), as: UTF8.self)
            let value = String(decoding: record.value, as: UTF8.self)
            if value.contains("=") {
                listing.entries.append(Listing.Entry(id: id, value: value, createdIndex: record.createRevision))
            } else {
                logger.warning(
                    "skipping a key that is no registration, as etcd does", metadata: ["id": "\(quoted(id))"])
            }
        }
        return listing
    }

    func register(_ registration: Registration) async throws -> String? {
        var write = Etcdserverpb_RequestOp()
        write.requestPut = put(keys.members + registration.id, registration.value)
        var isAbsent = Etcdserverpb_Compare()
        isAbsent.key = write.requestPut.key
        isAbsent.target = .create
        isAbsent.createRevision = 0
        var request = Etcdserverpb_TxnRequest()
        request.compare = [isAbsent]
        request.success = [write]
        let response: Etcdserverpb_TxnResponse = try await store.call("KV/Txn", request)
        return response.succeeded ? nil : "the key \(keys.members + registration.id) exists"
    }

    func wait(after index: Int64) async throws {
        var request = Etcdserverpb_WatchRequest()
        request.createRequest.key = members.key
        request.createRequest.rangeEnd = members.end
        request.createRequest.startRevision = index &+ 1
        try await store.awaitEvent(request)
    }

    private func put(_ key: String, _ value: String) -> Etcdserverpb_PutRequest {
        var request = Etcdserverpb_PutRequest()
        request.key = Data(key.utf8)
        request.value = Data(value.utf8)
        return request
    }
}

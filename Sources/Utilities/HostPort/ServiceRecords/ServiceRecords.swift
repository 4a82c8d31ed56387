import CResolver
import Dispatch
import Glibc

/// Looks up DNS SRV records (RFC 2782) and addresses. The C library asks the servers of `/etc/resolv.conf` and parses their answers.
public enum ServiceRecords {
    /// No name server gave a usable answer. A later attempt may succeed.
    public struct NoAnswer: Error, CustomStringConvertible {
        public let description: String
    }

    /// Returns the records of a name such as `_etcd-server._tcp.example.org`, sorted by host and port; none if the name has none.
    /// Hosts are in lower case, without the last dot.
    /// - Throws: ``NoAnswer``.
    public static func lookUp(_ name: String) async throws -> [HostAndPort] {
        guard let records = await onOwnThread({ query(name) }) else {
            throw NoAnswer(description: "no name server gave the SRV records of \(name)")
        }
        return records.sorted { ($0.host, $0.port) < ($1.host, $1.port) }
    }

    /// Returns the socket addresses of a host as bytes that can be compared; none if it cannot be resolved.
    public static func addresses(of host: String) async -> Set<[UInt8]> {
        await onOwnThread {
            var list: UnsafeMutablePointer<addrinfo>?
            guard getaddrinfo(host, nil, nil, &list) == 0, let list else { return [] }
            defer { freeaddrinfo(list) }
            let entries = sequence(first: list.pointee) { $0.ai_next?.pointee }
            return Set(entries.map { Array(UnsafeRawBufferPointer(start: $0.ai_addr, count: Int($0.ai_addrlen))) })
        }
    }

    /// The resolver blocks for seconds, which a thread of Swift's tasks must not do.
    private static func onOwnThread<Value: Sendable>(_ work: @escaping @Sendable () -> Value) async -> Value {
        await withCheckedContinuation { continuation in
            DispatchQueue.global().async { continuation.resume(returning: work()) }
        }
    }

    private static func query(_ name: String) -> Set<HostAndPort>? {
        let capacity = Int(NS_MAXMSG)
        let answer = UnsafeMutablePointer<UInt8>.allocate(capacity: capacity)
        defer { answer.deallocate() }
        let length = res_search(name, Int32(ns_c_in.rawValue), Int32(ns_t_srv.rawValue), answer, Int32(capacity))
        guard length >= 0 else { return [HOST_NOT_FOUND, NO_DATA].contains(cresolver_last_error()) ? [] : nil }
        var message = ns_msg()
        guard length <= capacity, ns_initparse(answer, length, &message) == 0 else { return nil }
        var records: Set<HostAndPort> = []
        for index in 0..<Int32(message._counts.1) {
            var record = ns_rr()
            guard ns_parserr(&message, ns_s_an, index, &record) == 0 else { return nil }
            guard record.type == ns_t_srv.rawValue else { continue }
            // Priority, weight and port take two bytes each, and the target follows.
            var target = [CChar](repeating: 0, count: Int(NS_MAXDNAME))
            guard record.rdlength > 6, let data = record.rdata,
                dn_expand(answer, answer + Int(length), data + 6, &target, NS_MAXDNAME) > 0
            else { return nil }
            let host = String(decoding: target.prefix { $0 != 0 }.map { UInt8(truncatingIfNeeded: $0) }, as: UTF8.self)
            // The root as target means that the service is not offered. Caches may change the case of a name.
            if !host.isEmpty { records.insert(HostAndPort(host: host.lowercased(), port: Int(ns_get16(data + 4)))) }
        }
        return records
    }
}

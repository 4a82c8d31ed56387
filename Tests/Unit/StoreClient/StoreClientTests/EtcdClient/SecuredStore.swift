import EtcdClient
import Foundation
import TestFiles
import TestSupport
import Testing
import WebClient

/// The servers that the tests of TLS and logins run against. etcd 3.5.1 refuses tokens in words of its own.
enum SecuredKind: String, CaseIterable, Sendable, CustomTestStringConvertible {
    case gulpd, etcd, oldEtcd

    private static let isLong = ProcessInfo.processInfo.environment["GULP_LONG"] == "1"

    /// The short run leaves etcd to the test of tokens, and to gulpctl's tests.
    static let current: [SecuredKind] = isLong ? [.gulpd, .etcd] : [.gulpd]

    /// Servers, and whether their tokens are JWTs.
    static let withTokens: [(SecuredKind, Bool)] =
        [(.gulpd, false), (TestFiles.hasEtcd ? .etcd : .gulpd, true)]
        + (isLong ? [(.gulpd, true), (.etcd, false), (.oldEtcd, false), (.oldEtcd, true)] : [])

    var testDescription: String { rawValue }

    func executable() throws -> String {
        switch self {
        case .gulpd: try ServerKind.gulpd.executable()
        case .oldEtcd: try ServerKind.etcd.executable()
        case .etcd: TestFiles.currentEtcd
        }
    }
}

/// One member in a folder of its own, with the clients that a test has made of it.
final class SecuredStore: Sendable {
    let directory = NSTemporaryDirectory() + "etcdclient-\(UUID().uuidString)"
    let port: Int
    private let peerPort: Int
    private let kind: SecuredKind
    private let server = Shared<StoreProcess?>(nil)
    private let clients = Shared<[EtcdClient]>([])
    private let url = Shared("")

    private init(_ kind: SecuredKind) throws {
        self.kind = kind
        let ports = try TestSupport.freePorts(2)
        port = ports[0]
        peerPort = ports[1]
        try FileManager.default.createDirectory(atPath: directory, withIntermediateDirectories: true)
    }

    static func with(_ kind: SecuredKind, _ body: (SecuredStore) async throws -> Void) async throws {
        let store = try SecuredStore(kind)
        var failure: (any Error)?
        do { try await body(store) } catch { failure = error }
        for client in store.clients.value { await client.close() }
        try await store.server.value?.kill()
        if failure != nil { print(store.server.value?.lastWords ?? "") }
        try? FileManager.default.removeItem(atPath: store.directory)
        if let failure { throw failure }
    }

    /// Starts the member, after killing it if it runs.
    func start(at clientURL: String? = nil, _ flags: [String] = []) async throws {
        try await server.value?.kill()
        let chosen = clientURL ?? "http://127.0.0.1:\(port)"
        url.change { $0 = chosen }
        let process = StoreProcess(
            name: "m1", executable: try kind.executable(), directory: directory, clientPort: port, peerPort: peerPort,
            clientURL: chosen, options: ["--bcrypt-cost", "4"] + flags)
        server.change { $0 = process }
        try await process.start()
    }

    func client(
        _ credentials: EtcdCredentials? = nil, tls: EtcdTLS? = nil, token: String? = nil, at endpoint: String? = nil
    ) throws -> EtcdClient {
        var options = EtcdClientOptions()
        options.requestTimeout = .seconds(60)
        options.backOff = .milliseconds(20) ... .milliseconds(200)
        options.credentials = credentials
        options.authenticationToken = token
        options.tls = tls
        let client = try EtcdClient(endpoints: [endpoint ?? url.value], options: options)
        clients.change { $0.append(client) }
        return client
    }

    /// Adds the users root and ann, who may use `a/`, and returns root's client. Logins stay off.
    func addUsers() async throws -> EtcdClient {
        let root = try client(EtcdCredentials(user: "root", password: "root's"))
        try await root.waitUntilPublished()
        for name in ["root", "ann"] {
            try await root.addUser(name, password: "\(name)'s")
            try await root.addRole(name)
            try await root.grantRole(name, to: name)
        }
        try await root.grantPermission(KeyPermission(.readWrite, .prefix("a/")), to: "ann")
        return root
    }

    /// The number of logins that the member was asked for.
    func loginCount() async throws -> Int {
        let url = try #require(WebURL("http://127.0.0.1:\(port)/metrics"))
        let page = try await WebClient(connectTimeout: .seconds(30)).request(url, timeout: .seconds(30)).body
        let line = String(decoding: page, as: UTF8.self).split(separator: "\n").first {
            $0.hasPrefix("grpc_server_started_total{") && $0.contains("\"Authenticate\"")
        }
        return try #require(line?.split(separator: " ").last.flatMap { Int($0) })
    }

    /// Writes NAME.pem and NAME.key, a self-signed certificate that is also its own authority.
    func makeCertificate(_ name: String, for host: String = "IP:127.0.0.1") throws {
        let openssl = Process()
        openssl.executableURL = URL(fileURLWithPath: "/usr/bin/openssl")
        openssl.arguments = [
            "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj", "/CN=\(name)",
            "-addext", "subjectAltName=\(host)", "-keyout", path("\(name).key"), "-out", path("\(name).pem"),
        ]
        openssl.standardError = FileHandle.nullDevice
        try openssl.run()
        openssl.waitUntilExit()
        try #require(openssl.terminationStatus == 0)
    }

    func path(_ name: String) -> String { "\(directory)/\(name)" }

    func write(_ text: String, to name: String) throws {
        try text.write(toFile: path(name), atomically: true, encoding: .utf8)
    }
}

/// Returns the error that `body` must throw.
func refusal<Value>(_ body: () async throws -> Value) async throws -> EtcdError {
    do { _ = try await body() } catch let error as EtcdError { return error }
    throw Complaint("the store has not refused")
}

extension EtcdClient {
    /// gulpd takes users only after the member has published its version, which it does together with its URLs.
    func waitUntilPublished() async throws {
        try await eventually("the member has published itself") {
            try await members().first?.clientURLs.isEmpty == false
        }
    }
}

extension Watch.Iterator {
    /// Returns the key of the next event.
    mutating func nextKey() async throws -> String? {
        while let update = try await next() {
            if case .events(let events) = update { return events.first?.kv.keyText }
        }
        return nil
    }
}

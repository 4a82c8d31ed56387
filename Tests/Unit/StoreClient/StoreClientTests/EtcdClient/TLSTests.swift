import EtcdClient
import Foundation
import TestSupport
import Testing

extension SecuredStore {
    /// Starts the member with the certificate `server`. It accepts only the certificate `client`.
    fileprivate func startWithTLS(at url: String, accepting client: String) async throws {
        try await start(
            at: url,
            [
                "--cert-file", path("server.pem"), "--key-file", path("server.key"), "--client-cert-auth",
                "--trusted-ca-file", path("\(client).pem"),
            ])
    }

    fileprivate func tls(trusting server: String = "server", showing client: String? = "client") -> EtcdTLS {
        EtcdTLS(
            authoritiesFile: path("\(server).pem"), certificateFile: client.map { path("\($0).pem") },
            keyFile: client.map { path("\($0).key") })
    }
}

extension WithServers {
    @Suite struct Certificates {
        @Test(arguments: SecuredKind.current) func refusalsAreTypedAndReplacedFilesAreRead(kind: SecuredKind)
            async throws
        {
            try await SecuredStore.with(kind) { store in
                for name in ["server", "client", "other"] { try store.makeCertificate(name) }
                let url = "https://127.0.0.1:\(store.port)"
                try await store.startWithTLS(at: url, accepting: "client")
                let client = try store.client(tls: store.tls(), at: "127.0.0.1:\(store.port)")
                var watch = client.watch("k").makeAsyncIterator()
                _ = try await watch.next()
                try await client.syncEndpoints()
                #expect(await client.endpoints.map(\.url) == [url])

                let mistakes: [(EtcdTLS?, String, EtcdError.TLSFailure)] = [
                    (store.tls(trusting: "other"), url, .serverNotTrusted), (nil, url, .serverNotTrusted),
                    (store.tls(), "https://localhost:\(store.port)", .serverNotTrusted),
                    (store.tls(showing: "other"), url, .clientRefused), (store.tls(showing: nil), url, .clientRefused),
                ]
                for (tls, endpoint, failure) in mistakes {
                    let refused = try store.client(tls: tls, at: endpoint)
                    let error = try await refusal { try await refused.put("k", "") }
                    // The code shows that the call has not waited for its timeout.
                    #expect(error.tlsFailure == failure && error.code == .unauthenticated, "\(error)")
                    var never = refused.watch("k").makeAsyncIterator()
                    #expect(try await refusal { try await never.next() }.tlsFailure == failure)
                }
                var careless = store.tls(trusting: "other")
                careless.verifiesServer = false
                _ = try await store.client(tls: careless).get("k")

                // Both sides get new certificates while the client runs.
                for name in ["server", "client"] { try store.makeCertificate(name) }
                try await store.startWithTLS(at: url, accepting: "client")
                _ = try await client.get("k")
                try await client.put("k", "")
                #expect(try await watch.nextKey() == "k")
            }
        }

        @Test(arguments: SecuredKind.current) func aUserIsPreferredToTheCertificatesNameOnASocket(kind: SecuredKind)
            async throws
        {
            try await SecuredStore.with(kind) { store in
                // A member makes its socket in the working directory, so the name must be this test's own.
                let socket = "localhost:\(store.port)"
                defer { unlink(socket) }
                try store.makeCertificate("server", for: "DNS:localhost")
                try store.makeCertificate("client")
                try await store.startWithTLS(at: "unixs://\(socket)", accepting: "client")
                let root = try store.client(EtcdCredentials(user: "root", password: "root's"), tls: store.tls())
                try await root.waitUntilPublished()
                try await root.addUser("root", password: "root's")
                try await root.grantRole("root", to: "root")
                try await root.enableAuthentication()
                // Without a token the store takes the caller for the user `client`, and denies the call.
                try await root.put("k", "")
                #expect(
                    try await refusal { try await store.client(tls: store.tls()).get("k") }.reason == .permissionDenied)
            }
        }
    }
}

import EtcdAPI
import Foundation
import GRPC
import NIOPosix
import Replica
import Testing

@testable import EtcdServer

@Suite struct OwnProcessTests {
    private func connect(_ cluster: TestCluster) async throws -> TestClient {
        let name = cluster.configurations[0].ownSocketName
        return TestClient(
            rpc: try await RPCClient.connect(group: MultiThreadedEventLoopGroup.singleton, socketPath: name), port: 0)
    }

    private func refusal(_ client: TestClient, put key: String, token: String? = nil) async -> String? {
        do {
            let _: Etcdserverpb_PutResponse = try await client.call(
                "KV/Put", Etcdserverpb_PutRequest.with { $0.key = Data(key.utf8) },
                metadata: token.map { [("token", $0)] } ?? [])
            return nil
        } catch {
            return (error as? RPCError)?.message ?? "\(error)"
        }
    }

    @Test func onlyAClientOfThisProcessIsRootWithoutALogin() async throws {
        let cluster = try TestCluster(1)
        try await cluster.start([0])
        let own = try await connect(cluster)
        let loopback = try await cluster.client(0)
        let user = Etcdserverpb_AuthUserAddRequest.with {
            $0.name = "root"
            $0.options.noPassword = true
        }
        let grant = Etcdserverpb_AuthUserGrantRoleRequest.with {
            $0.user = "root"
            $0.role = "root"
        }
        let _: Etcdserverpb_AuthUserAddResponse = try await own.call("Auth/UserAdd", user)
        let _: Etcdserverpb_AuthUserGrantRoleResponse = try await own.call("Auth/UserGrantRole", grant)
        let _: Etcdserverpb_AuthEnableResponse = try await own.call("Auth/AuthEnable", Etcdserverpb_AuthEnableRequest())

        #expect(await refusal(own, put: "b") == nil)
        #expect(await refusal(own, put: "a/b", token: "confined:a/") == nil)
        #expect(await refusal(own, put: "b", token: "confined:a/") == AuthError.permissionDenied.message)
        #expect(await refusal(loopback, put: "b") == AuthError.userEmpty.message)
        #expect(await refusal(loopback, put: "a/b", token: "confined:a/") == AuthError.invalidToken.message)

        await own.close()
        await loopback.close()
        await cluster.stopAll()
        await #expect(throws: RPCError.self) { _ = try await connect(cluster) }
    }

    @Test func onlyLoggingInJoiningAndTheHealthServiceNeedNoRight() {
        let open = APITable.methods.filter { if case .nothing = $0.need { true } else { false } }
        #expect(
            Set(open.map(\.path)) == [
                "/etcdserverpb.Auth/Authenticate", "/grpc.health.v1.Health/Check", "/grpc.health.v1.Health/Watch",
                "/gulp.Trust/Join", "/gulp.Trust/Renew",
            ])
    }
}

import Certificates
import GRPC
import Testing
import Trust

@testable import Proxy

/// Tests/EndToEnd/Security/test_secure_ports.py has the callers of a cluster that is secure already.
@Suite struct CallerRuleTests {
    private let worker = Machine(role: .worker, name: "w1", id: "1")
    private let admin = Identity.program(.admin, on: Machine(role: .voter, name: "v1", id: "2"))

    private func token(
        _ rule: CallerRule, given: String? = nil, holder: Identity? = nil, method: ProxyMethod = .range
    ) throws(GRPCStatus) -> String? {
        try rule.token(given: given, certified: holder.map { ($0, $0.uri) }, for: method)
    }

    @Test func aProxyWithoutAnIdentityNamesNobodyAndLetsNoClientDoSo() throws {
        for rule in [CallerRule(), CallerRule(machine: worker, stage: .admitted)] {
            #expect(try token(rule, holder: admin) == nil)
            #expect(try token(rule, given: "a:b") == "a:b")
            #expect(throws: GRPCStatus.delegationByClient) { try token(rule, given: "gulp-for:" + admin.uri) }
        }
    }

    @Test func aWorkerCarriesStrangersOnlyUntilThePortsClose() throws {
        let open = CallerRule(machine: worker, stage: .encrypted)
        #expect(try token(open) == "gulp-for:")
        #expect(try token(open, holder: admin) == "gulp-for:")
        #expect(try token(open, given: "a-login") == "a-login")
        #expect(try token(open, holder: .machine(worker)) == "gulp-for:gulp:worker/w1/1")

        let closed = CallerRule(machine: worker, stage: .closed)
        #expect(throws: GRPCStatus.anonymousCaller) { try token(closed) }
        #expect(throws: GRPCStatus.strangerOnWorker) { try token(closed, holder: admin) }
        #expect(throws: GRPCStatus.strangerOnWorker) { try token(closed, given: "a-login") }
        #expect(throws: GRPCStatus.strangerOnWorker) { try token(closed, method: .authenticate) }
    }

    @Test func strangersReachOnlyTheMethodsThatCarryTheirOwnProof() {
        let rule = CallerRule(machine: Machine(role: .voter, name: "p1", id: "3"), stage: .secure)
        let open = ProxyMethod.all.filter { (try? token(rule, method: $0)) != nil }.map(\.rpc.path)
        #expect(
            open.sorted() == [
                "/etcdserverpb.Auth/Authenticate", "/grpc.health.v1.Health/Check", "/gulp.Trust/Join",
                "/gulp.Trust/Renew",
            ])
    }
}

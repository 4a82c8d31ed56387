import Testing

@testable import GulpdFlags

@Suite struct AgentAddressTests {
    /// Where the agent of a gulpd with these flags listens and is announced.
    private func address(_ arguments: String...) throws -> AgentAddress { try resolve(arguments) }

    private func resolve(_ arguments: [String]) throws -> AgentAddress {
        let resolution = try MemberConfiguration.resolve(arguments: ["--agent"] + arguments, environment: [:])
        guard case .run(let configuration, _) = resolution else { throw ConfigurationError("shows a text") }
        return try #require(configuration.agentAddress)
    }

    private let member = [
        "--listen-client-urls=http://0.0.0.0:2379", "--advertise-client-urls=http://10.0.0.1:2379",
        "--listen-peer-urls=http://10.0.0.1:2380", "--initial-advertise-peer-urls=http://10.0.0.1:2380",
    ]

    private func addressBesideMember(_ more: String...) throws -> AgentAddress { try resolve(member + more) }

    @Test func onOneMachineAloneAllStaysOnLoopback() throws {
        let address = try address()
        #expect(address.listen.description == "127.0.0.1:0")
        #expect(address.node == "127.0.0.1" && address.service.description == "127.0.0.1:0")
        #expect(address.warning == nil)
    }

    @Test func anAgentIsFoundWhereItsMemberIs() throws {
        let address = try addressBesideMember("--name=m1")
        #expect(address.listen.description == "0.0.0.0:0")
        #expect(address.node == "10.0.0.1" && address.service.description == "10.0.0.1:0")
        #expect(address.warning == nil)
    }

    @Test func aMemberThatOnlyOtherMembersReachIsFoundByItsPeerURL() throws {
        let address = try address(
            "--listen-peer-urls=http://10.0.0.1:2380", "--initial-advertise-peer-urls=http://vm1.example:2380")
        #expect(address.listen.description == "10.0.0.1:0")
        #expect(address.node == "vm1.example" && address.service.description == "vm1.example:0")
        #expect(address.warning == nil)
    }

    @Test func anAddressOfTheAgentsOwnWins() throws {
        let listening = try addressBesideMember("--agent-listen-address=10.1.0.1:7")
        #expect(listening.listen.description == "10.1.0.1:7" && listening.node == "10.1.0.1")
        let everywhere = try addressBesideMember("--agent-listen-address=0.0.0.0:7")
        #expect(everywhere.listen.description == "0.0.0.0:7" && everywhere.node == "10.0.0.1")
        let advertised = try addressBesideMember("--agent-advertise-address=h:9")
        #expect(advertised.node == "h" && advertised.service.description == "h:9" && advertised.warning == nil)
    }

    @Test func logsThatOnlyThisMachineCanReadAreAnnouncedSoWithAWarning() throws {
        let address = try addressBesideMember("--agent-listen-address=127.0.0.1:0")
        #expect(address.node == "10.0.0.1" && address.service.description == "127.0.0.1:0")
        #expect(address.warning?.contains("--agent-listen-address") == true)
        let forwarded = try self.address(
            "--listen-client-urls=http://127.0.0.1:2379", "--advertise-client-urls=http://10.0.0.1:2379")
        #expect(forwarded.node == "10.0.0.1" && forwarded.service.description == "127.0.0.1:0")
        #expect(forwarded.warning?.contains("--agent-listen-address") == true)
    }

    @Test func anAgentAloneWhoseStoreIsElsewhereWarnsThatOthersCannotReachIt() throws {
        let far = try address("--agent-endpoints=http://10.0.0.1:2379")
        #expect(far.node == "127.0.0.1" && far.warning?.contains("--agent-listen-address") == true)
        #expect(try address("--agent-endpoints=127.0.0.1:2379").warning == nil)
        let named = try address("--agent-endpoints=10.0.0.1:2379", "--agent-listen-address=10.0.0.7:2390")
        #expect(named.node == "10.0.0.7" && named.service.description == "10.0.0.7:0" && named.warning == nil)
    }
}

import LaunchModel
import Testing

@testable import AgentCore

@Suite struct PortHolderTests {
    /// Returns the report of a healthy run whose route leads to port 80.
    private func report(_ holders: [Int: PortHolder]) throws -> Report {
        let component = PlanHarness.component {
            $0.ports = [PortSpecification(name: "http", number: 80), PortSpecification(name: "admin", number: 90)]
            $0.routes = [RouteSpecification(address: "shop.test")]
        }
        let assignment = Assignment(
            instance: PlanHarness.instance, launch: 3, generation: 1, run: true, component: component)
        var record = InstanceRecord(token: 7, assignment: assignment, since: Timestamp(milliseconds: 0))
        record.state = .running
        record.ports = ["http": 80, "admin": 90]
        record.portHolders = holders
        let adopted = try InstanceRecord(json: record.json)
        return try #require(adopted.report)
    }

    @Test func aStrangerAtThePortOfARouteMakesTheRunUnhealthy() throws {
        let found = try report([80: .stranger, 90: .own])
        #expect(found.state == .starting && found.unhealthy != nil)
        #expect(found.closedPorts == [80])
    }

    @Test func silenceAndAStrangerAtAnotherPortOnlyCloseThosePorts() throws {
        let found = try report([80: .nobody, 90: .stranger])
        #expect(found.state == .running && found.unhealthy == nil)
        #expect(found.closedPorts == [80, 90])
        #expect(found.foreignPorts == [90])
        #expect(try report([80: .own, 90: .own]).closedPorts == nil)
    }
}

import Testing

@testable import ClusterPlanning

@Suite struct WebPortObservationTests {
    private func sighting(_ answer: WebPortObservation.Answer, at address: String = "203.0.113.1", port: Int = 443)
        -> WebPortObservation
    {
        WebPortObservation(server: "s1", address: address, port: port, answer: answer)
    }

    @Test func theObstacleFollowsFromWhatWasSeen() {
        let listening = serverFacts("s1", [], ["port": "443 haproxy"], dialled: "203.0.113.1")
        let filtering = serverFacts("s1", [], ["port": "443 haproxy", "filter": "ufw"])
        #expect(sighting(.accepted).obstacle == nil && sighting(.silent).obstacle == .unknown)
        #expect(sighting(.silent).explained(by: listening).obstacle == .onTheWay)
        #expect(sighting(.refused, port: 80).explained(by: listening).obstacle == .notListening)
        #expect(sighting(.silent).explained(by: filtering).obstacle == .firewall(.ufw))
        #expect(sighting(.silent, at: "10.0.0.1").explained(by: filtering).obstacle == .outOfReach)
        #expect(sighting(.noRoute).explained(by: filtering).obstacle == .outOfReach)
    }

    @Test func portsWithOneCauseShareAWarning() {
        let answer = ["port 80 haproxy", "port 443 haproxy", "filter ufw"].map { "\(ServerFacts.mark) \($0)\n" }
            .joined()
        let facts = ServerFacts(of: "s1", answer: answer, asked: 0...0)
        let warnings = WebPortObservation.warnings(
            about: [80, 443].map { sighting(.silent, port: $0).explained(by: facts) })
        #expect(warnings.count == 1 && warnings.joined().contains("ufw allow 80,443/tcp"))
        #expect(WebPortObservation.warnings(about: [sighting(.accepted)]).isEmpty)
    }
}

import Testing

@testable import ClusterPlanning

@Test func aNewServerNeedsOnlyTheReleaseKeyThatItsClusterStillKnows() throws {
    func key(after json: String) throws -> String? {
        try ReleaseKeyReport(json: Array(json.utf8)).key(replacing: "recorded")
    }
    #expect(try key(after: #"{"message": "", "checksSignatures": true, "releaseKey": "new"}"#) == "new")
    #expect(try key(after: #"{"message": "", "checksSignatures": true}"#) == nil)
    // Release 0.4 keeps no key, so it has forgotten none.
    #expect(try key(after: #"{"message": ""}"#) == "recorded")
}

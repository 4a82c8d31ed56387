import CloudModel
import MachineBoot
import TestSupport
import Testing

@Test func aFailedFetchOfTheSumsIsOnePlainSentence() async throws {
    let base = "http://127.0.0.1:\(try TestSupport.freePorts(1)[0])/gulp"
    let error = await #expect(throws: CloudError.self) { try await PackageSite.read(at: base, environment: [:]) }
    #expect(error?.detail == "SHA256SUMS cannot be fetched from \(base): Connection refused")
}

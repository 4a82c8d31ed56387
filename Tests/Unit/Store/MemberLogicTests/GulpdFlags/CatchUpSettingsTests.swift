import Testing

@testable import GulpdFlags

@Suite struct CatchUpSettingsTests {
    private func rate(_ text: String) throws -> Int? {
        var settings = Settings()
        _ = try settings.readArguments(["--catch-up-bytes-per-second", text])
        return try CatchUpSettings(settings).bytesPerSecond
    }

    @Test func onlyAGivenRateIsFixed() throws {
        var settings = Settings()
        #expect(try CatchUpSettings(settings) == CatchUpSettings())
        #expect(!CatchUpSettings().isFixed)
        _ = try settings.readArguments(["--catch-up-bytes-per-second", "33554432"])
        #expect(try CatchUpSettings(settings).isFixed)
    }

    @Test func theRateIsUnlimitedOrAtLeastAMebibyte() throws {
        #expect(try rate("0") == nil)
        #expect(try rate("1048576") == 1 << 20)
        let error = #expect(throws: ConfigurationError.self) { try rate("32") }
        #expect(error?.description.contains("--catch-up-bytes-per-second is 32; give at least 1048576") == true)
    }
}

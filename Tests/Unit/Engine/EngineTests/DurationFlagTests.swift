import ArgumentParser
import EngineProgram
import Testing

@Suite struct DurationFlagTests {
    @Test(arguments: [("1m30s", 90_000), ("1.5s", 1_500), ("2500ms", 2_500), ("1h", 3_600_000), ("010", 10_000)])
    func aDurationIsInGoSyntaxOrANumberOfSeconds(text: String, milliseconds: Int) throws {
        let engine = try Megamd.parse(["--lease-ttl", text, "--node-grace", text]).engineConfiguration()
        #expect(engine.leaseTTL == .milliseconds(milliseconds))
        #expect(
            try Megamd.parse(["--stable-for", text]).engineConfiguration().stableFor == .milliseconds(milliseconds))
        #expect(engine.nodeGrace == .milliseconds(milliseconds))
    }

    @Test(arguments: ["1m30", "soon", "-1s", "1h1s", "99999999999999999999"])
    func aDurationThatIsMalformedOrOutOfRangeIsRefused(text: String) throws {
        let command = try Megamd.parse(["--node-grace=\(text)"])
        #expect(throws: ValidationError.self) { try command.engineConfiguration() }
    }
}

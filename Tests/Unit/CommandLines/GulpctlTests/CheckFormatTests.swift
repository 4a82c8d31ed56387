import Testing

@testable import GulpctlCommands

@Test func checkDataKnowsEveryOutputFormat() throws {
    guard case .words(let names)? = GlobalOptions.flags.first(where: { $0.name == "write-out" })?.completion else {
        Issue.record("--write-out lists no formats")
        return
    }
    for name in names {
        let options = try GlobalOptions(ParsedFlags(GlobalOptions.flags), ["GULPCTL_WRITE_OUT": name])
        #expect(try options.outputFormat() is any CheckFormat)
    }
}

import Guard
import Testing

@Suite struct StartCheckTests {
    @Test func aCheckObjectsOnlyToWhatWouldFailTheStart() {
        #expect(StartCheck.complaint(aboutUser: "no-such-user")?.contains("no such user") == true)
        #expect(StartCheck.complaint(aboutProgram: "sh", searchPath: "/absent:/bin") == nil)
        #expect(StartCheck.complaint(aboutProgram: "sh", searchPath: "/absent") != nil)
        #expect(StartCheck.complaint(aboutProgram: "/bin/sh", searchPath: "") == nil)
        #expect(StartCheck.complaint(aboutProgram: "/etc/passwd", searchPath: "") != nil)
        #expect(StartCheck.complaint(aboutProgram: "/etc", searchPath: "") != nil)
        #expect(StartCheck.complaint(aboutDirectory: "/etc") == nil)
        #expect(StartCheck.complaint(aboutDirectory: "/etc/passwd") != nil)
    }
}

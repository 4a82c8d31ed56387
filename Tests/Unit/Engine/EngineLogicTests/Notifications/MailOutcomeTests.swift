import Incidents
import LaunchModel
import Testing

@testable import Engine

@Suite struct MailOutcomeTests {
    private let greeting = "220 hello\r\n250-mail.test\r\n250 AUTH GSSAPI XOAUTH2\r\n"

    private func explained(_ exitCode: Int32, _ transcript: String) -> String {
        var channel = Channel(.mail, url: "smtp://mail.test:587", host: "mail.test", addedAt: .now)
        channel.mail = Channel.Mail(from: "a@b.test", to: ["a@b.test"], login: "a", isPlain: false)
        channel.secret = "hunter"
        return MailOutcome(of: channel, exitCode: exitCode, transcript: Array(transcript.utf8)).failure?.text ?? ""
    }

    @Test(arguments: [
        ("535 5.7.8 No", "name and password"), ("534-5.7.9 One\r\n534 5.7.9 Two", "app password"),
        ("535 5.7.139 Disabled", "passwords for SMTP off"), ("550 5.7.30 No", "passwords for SMTP off"),
        ("535 5.7.139 The user credentials were incorrect", "name and password"), ("454 4.7.0 Busy", "temporary"),
        ("", "offers GSSAPI XOAUTH2"),
    ])
    func aFailedLoginNamesItsCause(reply: String, advice: String) {
        #expect(explained(67, greeting + reply).contains(advice))
    }

    @Test func theRefusalThatEndedTheExchangeIsQuotedWithoutThePassword() {
        let replies = "550 closed\r\n250 ok\r\n354 go\r\n554-hunter aHVudGVy\r\n554 AGEAaHVudGVy\u{1b}!\r\n221 bye\r\n"
        #expect(explained(8, greeting + replies).contains(#"SMTP 554 "(secret) (secret) (secret) !""#))
        #expect(explained(0, greeting + "550 closed\r\n").isEmpty)
    }

    @Test func onlyAServerThatNeverGreetsSuggestsABlockedPort() {
        let silent = explained(28, "SSH-2.0-private\r\n5000 private\r\n5")
        #expect(silent.contains("25, 465 and 587") && !silent.contains("private"))
        #expect(!explained(28, greeting).contains("587"))
    }
}

import Testing

@testable import ClusterPlanning

@Suite struct ShellTranscriptTests {
    private func transcript(_ text: String) -> ShellTranscript {
        var transcript = ShellTranscript()
        _ = transcript.add(Array(text.utf8))
        return transcript
    }

    @Test func newsArriveWholeHoweverTheBytesAreCut() {
        let text = "motd\nmegam-begin\nmegam-step: installing\r\nE: no mirror\nmegam-warning: no \u{1b}restic\nlast"
        var transcript = ShellTranscript()
        #expect(text.utf8.flatMap { transcript.add([$0]) } == [.step("installing"), .warning("no  restic")])
        #expect(transcript.lines == ["E: no mirror", "megam-warning: no \u{1b}restic", "last"])
    }

    @Test func aWarningShowsNoKey() {
        var transcript = ShellTranscript()
        let news = transcript.add(Array("megam-warning: gulp://a#voter.\(String(repeating: "ab", count: 32))\n".utf8))
        #expect(news.count == 1 && !"\(news)".contains("abab"))
    }

    @Test func theAnswerLacksTheWordsOfStartUpFiles() {
        let whole = Array("Welcome\r\nmegam-answer\n{}\n\nmegam-end 5\nGoodbye".utf8)
        let answer = ShellTranscript.Answer(framedIn: whole)
        #expect(answer?.output == "{}\n" && answer?.status == 5)
        #expect(ShellTranscript.Answer(framedIn: Array("\nmegam-answer\n\nmegam-end 0\n".utf8))?.output == "")
        #expect((0..<30).allSatisfy { ShellTranscript.Answer(framedIn: Array(whole.prefix($0))) == nil })
    }

    @Test(arguments: [
        ("ssh: connect to host a port 22: Connection refused", ShellFailure.refused),
        ("ssh: connect to host a port 22: Connection timed out", .silent),
        ("ssh: Could not resolve hostname a: Name or service not known", .unresolved),
        ("root@a: Permission denied (publickey).", .denied),
        (
            "No ED25519 host key is known for a and you have requested strict checking.\r\nHost key verification failed.",
            .unknownHostKey
        ),
        (
            "Host key for a has changed and you have requested strict checking.\r\nHost key verification failed.",
            .changedHostKey
        ),
        ("kex_exchange_identification: read: Connection reset by peer", .closed),
        ("megam-begin\ncurl: Connection refused\n", .lost),
    ])
    func theAdviceFollowsFromTheCause(said: String, expected: ShellFailure) {
        #expect(ShellFailure(transcript(said)) == expected)
        let problem = BuildProblem(expected, machine: "a", said: "")
        #expect(problem.onServer.contains("host key") == [.unknownHostKey, .changedHostKey].contains(expected))
    }
}

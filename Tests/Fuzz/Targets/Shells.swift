import ClusterPlanning

/// The parsers of the output of a command over SSH, into which a server's start-up files may print anything.
extension FuzzTarget {
    static let shells: [FuzzTarget] = [
        FuzzTarget(name: "ssh-output", mutations: 5_000) { bytes in
            try readAsTranscript(bytes)
            try readAsAnswer(bytes)
        }
    ]

    private static func readAsTranscript(_ bytes: [UInt8]) throws {
        var whole = ShellTranscript()
        let news: [ShellMessage] = whole.add(bytes)
        var piecewise = ShellTranscript()
        var piecewiseNews: [ShellMessage] = []
        for byte in bytes { piecewiseNews += piecewise.add([byte]) }
        try expect(piecewiseNews == news && piecewise.lines == whole.lines, "the size of the reads does not matter")
        try expect(whole.lines.count <= 201, "a transcript keeps few lines")
        try expect(whole.lines.allSatisfy { $0.unicodeScalars.count <= 2_000 }, "a transcript keeps short lines")
        for item in news {
            switch item {
            case .step(let text), .warning(let text): try expect(isOneLine(text, limit: 600), "news is one short line")
            }
        }
        try expect((ShellFailure(whole) == .lost) == whole.hasBegun, "only a script that has begun can be lost")
    }

    private static func readAsAnswer(_ bytes: [UInt8]) throws {
        _ = ShellTranscript.Answer(framedIn: bytes)
        var framed: [UInt8] = Array("Welcome\nmegam-answer\n".utf8)
        framed.append(contentsOf: bytes)
        framed.append(contentsOf: "\nmegam-end 7\nGoodbye\n".utf8)
        let answer = ShellTranscript.Answer(framedIn: framed)
        let output = String(decoding: bytes, as: UTF8.self)
        try expect(answer?.status == 7 && answer?.output == output, "no output of a script breaks its frame")
    }
}

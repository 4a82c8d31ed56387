import AnalyticsModel
import Feedback
import LaunchModel
import SeededRandom
import Testing

private let linesByLevel = """
    warn {"msg":"ERROR seen","level": "warning"}
    error {"level":50,"msg":"x"}
    info time=1 level=info msg="error: none"
    error 2026/11/25 01:02:03 [error] 7#7: open() failed
    fatal 2026-11-25 01:02:03 UTC [7] FATAL:  no role
    warn [Wed Nov 25] [ssl:warn] weak
    info INFO:root:no ERROR
    warn W1125 01:02:03.4 7 main.go:1] slow
    error <11>disk
    fatal panic: nil map
    warn main.c:3:1: warning: unused
    error java.io.IOException: closed
    error Traceback (most recent call last):
    debug \u{1B}[36mDEBUG\u{1B}[0m x
    info 2026-11-25 01:02:03.123 UTC [7] LOG:  statement: SELECT 'ERROR'
    error 2026-11-25 01:02:03.123 CET [7] ann@shop ERROR:  relation "x" does not exist
    warn 2026-11-25 01:02:03,456 - app - WARNING - slow
    error 2026-11-25 01:02:03,456 root ERROR failed
    error [2026-11-25 01:02:03,456: ERROR/ForkPoolWorker-1] Task raised
    info [2026-11-25 01:02:03 +0000] [7] [INFO] Booting worker
    warn 01:02:03.456 [main] WARN  c.e.Shop - slow
    error 2026-11-25T01:02:03.456Z\terror\tshop/main.go:12\tfailed
    info 2026-11-25 01:02:03.456 | INFO     | app:main:3 - ERROR is a word
    warn 2026-11-25T01:02:03Z [warning  ] slow
    error Nov 25 01:02:03 host app[7]: error: no disk
    error E, [2026-11-25T01:02:03.456 #7] ERROR -- : failed
    error [2026-11-25 01:02:03] production.ERROR: failed
    warn [01:02:03 WRN] slow
    error ERRO[0003] failed
    error fail: Shop.Orders[0]
    error npm ERR! code 1
    fatal PHP Fatal error:  Uncaught
    fatal [25-Nov-2026 01:02:03 UTC] PHP Parse error:  syntax error, unexpected end of file
    fatal thread 'main' panicked at src/main.rs:2:5:
    fatal thread 'tokio-runtime-worker' (71) panicked at src/main.rs:2:5:
    fatal thread '<unnamed>' has overflowed its stack
    fatal fatal runtime error: stack overflow
    fatal Unhandled exception. System.InvalidOperationException: no
    fatal Fatal Python error: Aborted
    fatal terminate called after throwing an instance of 'std::bad_alloc'
    fatal Segmentation fault (core dumped)
    error ** (RuntimeError) no
    - thread 'main' says that nobody panicked at all
    - {"request": "GET /alerts?level=error HTTP/1.1", "status": 200}
    - 10.0.0.9 - - [02/Mar/2030:10:00:00 +0000] "GET /alerts?page=2&level=error HTTP/1.1" 200 512
    warn /app/x.py:3: DeprecationWarning: old
    info INFO setting level=debug
    error ts=1 msg="level=debug" lvl=eror
    error {"request":{"level":"debug"},"msg":"level=info","severity":"ERROR"}
    warn {"log":{"level":"warn"}}
    error {"message":"x","level":400}
    error {"short_message":"x","level":3}
    warn 01:02:03 {"level":"warn"}
    - {"msg":"ERROR: no level field"}
    - {"player":{"level":50}}
    - retrying after ERROR
    - 3 ERROR lines were found
    - 2026-11-25 01:02:03 user ann sent ERROR
    - switching to level=debug
    - 10.0.0.7 - - [25/Nov/2026:01:02:03 +0000] "GET /x ERROR" 200
    - E1234 is an additive
    - no error found, more info: none
    - GET /ERROR ON_ERROR=1 water level=50
    """

@Test func levelsAreRecognisedInCommonForms() {
    for row in linesByLevel.split(separator: "\n") {
        let parts = row.split(separator: " ", maxSplits: 1).map(String.init)
        #expect(NewLine(nanoseconds: 0, stream: .stdout, text: parts[1]).level == Level(rawValue: parts[0]), "\(row)")
    }
}

@Test func mutatedTextsBreakNoParserAndBecomeNoSyntax() throws {
    var random = SplitMix64(seed: 19)
    let seeds: [Substring] =
        linesByLevel.split(separator: "\n") + ["2026-11-25T01:02:03.5+01:00", "7.1.20.1", "\"§s1 日本\" NEAR(a*"]
    let alphabet = seeds.flatMap(\.utf8) + [0, 0xFF]
    for seed in seeds {
        for _ in 0..<60 {
            var bytes = Array(
                seed.utf8.dropFirst(.random(in: 0...6, using: &random)).prefix(.random(in: 1...60, using: &random)))
            bytes[.random(in: bytes.indices, using: &random)] = alphabet[.random(in: alphabet.indices, using: &random)]
            let text = String(decoding: bytes, as: UTF8.self)
            _ = LogCursor(text)
            _ = try SearchText("level:x -msg:*").accepts(text)
            let words = try SearchText(text).phrases.map { $0.utf8.dropFirst().dropLast($0.hasSuffix("*") ? 2 : 1) }
            #expect(!words.joined().contains { "\"*(:\0".utf8.contains($0) }, "\(text)")
            #expect(!NewLine(nanoseconds: 0, stream: .stdout, text: text).folded.contains { "§\0".contains($0) })
        }
    }
}

@Test func aGapIsARunThatWasNotReadToItsEnd() {
    let rows: [(String, Int64, Bool)] = [
        ("", 1, false), ("", 2, true), ("7.1.9.0", 1, false), ("7.1.9.0", 2, true), ("7.1.9.1", 2, false),
        ("7.1.9.1", 3, true), ("5.4.9.1", 1, false),
    ]
    for (place, attempt, isGap) in rows {
        #expect(
            (LogCursor.gap(after: LogCursor(place), token: 7, attempt: attempt) != nil) == isGap, "\(place) \(attempt)")
    }
}

@Test func framesCountOnceAndByTheirLength() throws {
    var sums = MinuteSums(node: "n", after: 0)
    for (end, span, value) in [(30, 30, 1.0), (30, 30, 99), (90, 70, 3)] as [(Int64, Int64, Double)] {
        let sample = Sample(["cpu": value])
        sums.add(Frame(time: end * 1_000, spanMilliseconds: span * 1_000, samples: ["a.b.0": sample, "a.b.1": sample]))
    }
    var graph = try GraphSums(SampleQuery(), now: Timestamp(milliseconds: 90_000))
    for mean in sums.means { try graph.add(mean) }
    let points: [[Double]] = [[0, 4], [60_000, 6]]
    #expect(graph.graphs.series.map(\.points) == [points])
    #expect(MinuteMean.frames(of: sums.means)["n"]?.map(\.time) == [60_000, 90_000])
    sums.removeComplete()
    #expect(sums.means.map(\.minute) == [1, 1])
}

@Test func aFloodOfLinesSparesTheSamples() {
    let retention = Retention(bytes: 100, milliseconds: 1)
    let sizes: [(Int64, Int64)] = [(50, 10), (90, 10), (50, 50)]
    #expect(sizes.map { retention.kindsToShrink(lineBytes: $0, sampleBytes: $1).first } == [nil, .lines, .samples])
}

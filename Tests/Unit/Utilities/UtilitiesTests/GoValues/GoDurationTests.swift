import Testing

@testable import TextParsing

@Suite struct GoDurationTests {
    @Test(arguments: [
        ("1h5m", Duration.seconds(3900)), ("1.5s", .milliseconds(1500)), (".5s", .milliseconds(500)),
        ("1s500ms", .milliseconds(1500)), ("-1s", .seconds(-1)), ("3µs", .microseconds(3)), ("0", .zero),
    ])
    func durationsAreReadInGoSyntax(text: String, value: Duration) throws {
        #expect(try GoDuration.parse(text) == value)
    }

    @Test(arguments: [
        ("x", #"time: invalid duration "x""#), ("", #"time: invalid duration """#),
        (".", #"time: invalid duration ".""#),
        ("1d", #"time: unknown unit "d" in duration "1d""#), ("5 s", #"time: unknown unit " s" in duration "5 s""#),
        ("1.", #"time: missing unit in duration "1.""#), ("99999999h", #"time: invalid duration "99999999h""#),
    ])
    func whatIsNoGoDurationIsRefusedInGoWords(text: String, message: String) {
        #expect(throws: GoSyntaxError(text: message)) { try GoDuration.parse(text) }
    }

    @Test(arguments: [
        (Duration.seconds(5), "5s"), (.milliseconds(1500), "1.5s"), (.seconds(90), "1m30s"), (.zero, "0s"),
        (.seconds(3600), "1h0m0s"), (.milliseconds(250), "250ms"), (.microseconds(3), "3µs"),
        (.nanoseconds(1_000_452_264), "1.000452264s"), (.nanoseconds(2_181_098), "2.181098ms"),
        (.nanoseconds(-1500), "-1.5µs"), (.nanoseconds(7), "7ns"),
    ])
    func durationsArePrintedAsGoPrintsThem(duration: Duration, text: String) {
        #expect(GoDuration.text(of: duration) == text)
    }

    @Test(
        arguments: [("1.005s", 1_005_000_000), ("4.1m", 246_000_000_000), ("9000h1ns", 32_400_000_000_000_001)]
            as [(String, Int64)])
    func noNanosecondIsLost(text: String, expected: Int64) throws {
        #expect(try GoDuration.nanoseconds(text) == expected)
    }

    @Test(
        arguments: [
            ("0", 0), ("5s", 5_000_000_000), ("1h30m", 5_400_000_000_000), ("1.5ms", 1_500_000), ("-2us", -2_000),
            ("100ns", 100),
        ] as [(String, Int64)])
    func durationsAreRead(text: String, expected: Int64) {
        #expect((try? GoDuration.nanoseconds(text)) == expected)
    }

    @Test(arguments: ["", "5", "s", "1x", "-", "1.2.3s", "1s5", "9999999999h"])
    func whatIsNoDurationIsRefused(text: String) {
        #expect((try? GoDuration.nanoseconds(text)) == nil)
    }
}

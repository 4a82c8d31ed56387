import Testing

@testable import TextParsing

@Suite struct GoSyntaxTests {
    @Test(
        arguments: [
            ("0x10", 16), ("1_0", 10), ("010", 8), ("0b11", 3), ("-0x1", -1), ("+7", 7), ("0", 0),
            ("-9223372036854775808", Int64.min),
        ] as [(String, Int64)])
    func integersAreReadInGoSyntax(text: String, value: Int64) throws {
        #expect(try GoSyntax.int64(text, base: 0) == value)
    }

    @Test(arguments: ["", "0x", "1__0", "_1", "1_", "x", "9223372036854775808", "-"])
    func whatIsNoGoIntegerIsRefused(text: String) {
        #expect(throws: GoSyntaxError.self) { try GoSyntax.int64(text, base: 0) }
    }

    @Test(arguments: [("18446744073709551616", true), ("+1", false), ("-0", false), ("08", false), ("0_x1", false)])
    func aNumberThatIsTooLargeIsToldFromBadSyntax(text: String, isOutOfRange: Bool) {
        let error = #expect(throws: GoSyntaxError.self) { try GoSyntax.uint64(text) }
        #expect(error?.isOutOfRange == isOutOfRange)
    }

    @Test func prefixesAndUnderscoresNeedBaseZero() throws {
        #expect(try GoSyntax.uint64("0x_f_f") == 255)
        #expect(try GoSyntax.uint64("ffffffffffffffff", base: 16) == .max)
        #expect(throws: GoSyntaxError.self) { try GoSyntax.uint64("0xff", base: 16) }
        #expect(throws: GoSyntaxError.self) { try GoSyntax.int64("1_0", base: 10) }
    }
}

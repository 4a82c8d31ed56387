import Testing
import TextParsing

/// The error of bytes that are no text; nil if they are.
private func complaint(_ bytes: [UInt8]) -> TextFileError? {
    do {
        _ = try TextFile.decode(bytes)
        return nil
    } catch { return error }
}

private func utf16(_ text: String, isBig: Bool) -> [UInt8] {
    text.utf16.flatMap { isBig ? [UInt8($0 >> 8), UInt8($0 & 255)] : [UInt8($0 & 255), UInt8($0 >> 8)] }
}

@Suite struct TextFileTests {
    static let text = "name: données\n😀: “x”\n"

    @Test(arguments: [
        Array(text.utf8), [0xef, 0xbb, 0xbf] + Array(text.utf8),
        [0xff, 0xfe] + utf16(text, isBig: false), [0xfe, 0xff] + utf16(text, isBig: true),
        utf16(text, isBig: false), utf16(text, isBig: true),
    ])
    func theSameTextIsReadFromUTF8AndFromUTF16(bytes: [UInt8]) throws {
        #expect(try TextFile.decode(bytes) == Self.text)
    }

    @Test(arguments: ["a\r\nb\r\n\r\nc", "a\rb\r\rc", "a\nb\n\nc", "a\r\nb\r\n\nc"])
    func everyLineEndsWithALineFeed(text: String) throws {
        #expect(Array(try TextFile.decode(Array(text.utf8)).utf8) == Array("a\nb\n\nc".utf8))
        #expect(Array(try TextFile.decode(utf16(text, isBig: true)).utf8) == Array("a\nb\n\nc".utf8))
    }

    @Test func aShortFileIsReadToo() throws {
        #expect(try TextFile.decode([]) == "")
        #expect(try TextFile.decode([0x61]) == "a")
        #expect(try TextFile.decode([0xef, 0xbb, 0xbf]) == "")
        #expect(try TextFile.decode([0xff, 0xfe]) == "")
    }

    @Test func latin1IsRefusedWithItsLineAndByte() {
        let error = complaint(Array("a\r\nb\ndonn".utf8) + [0xe9] + Array("es\n".utf8))
        #expect(error?.description == "line 3: the byte 0xe9 is not UTF-8 (in Latin-1 it is é); save the file as UTF-8")
        #expect(
            complaint([0x61, 0x0d, 0x93])?.description
                == "line 2: the byte 0x93 is not UTF-8 (in Windows-1252 it is “); save the file as UTF-8")
    }

    @Test func whatEndsWithinACharacterIsRefused() {
        #expect(complaint([0x61, 0x0a, 0xe2, 0x82])?.line == 2)
        #expect(complaint([0xff, 0xfe, 0x61, 0x00, 0x0a, 0x00, 0x62])?.line == 2)
        #expect(
            complaint([0xff, 0xfe, 0x0a, 0x00, 0x3d, 0xd8])?.text.contains("0xd83d is an unpaired surrogate")
                == true)
    }

    @Test func controlCharactersAreRefusedWithTheirLine() {
        #expect(
            complaint(Array("a\nb\u{7}".utf8))?.description.hasPrefix("line 2: the character 7 cannot be in a file")
                == true)
        #expect(complaint(Array("a\nb\u{0}".utf8))?.line == 2)
    }
}

@Suite struct JSONTextTests {
    @Test(arguments: [
        (#"{"a": "\ud83d\ude00", "b": 1}"#, #"{"a": "\U0001f600"  , "b": 1}"#),
        (#"["\\ud83d\\ude00", "\"\ud83d\ude00"]"#, #"["\\ud83d\\ude00", "\"\U0001f600"  ]"#),
        ("{\"a\": \"x\u{2028}y\u{85}z\u{7f}\"}", #"{"a": "x\u2028y\u0085z\u007f"}"#),
        ("[1, -2.5e+3, true, false, null, \"é\"]", "[1, -2.5e+3, true, false, null, \"é\"]"),
    ])
    func aStringHasTheEscapesOfYAML(json: String, yaml: String) {
        #expect(JSONText.asYAML(json) == yaml)
    }

    /// Half a pair, and texts that are not JSON, in which the escapes may be somebody's program.
    @Test(arguments: [
        #"{"a": "\ud83d"}"#, #"{"a": "\ud83dx"}"#, #"{a: "\ud83d\ude00"}"#, "a: '\\ud83d\\ude00'", "{\"a\": \"x", "",
        "{", "\"\\",
    ])
    func whatIsNotJSONStaysAsItIs(text: String) {
        #expect(JSONText.asYAML(text) == text)
    }
}

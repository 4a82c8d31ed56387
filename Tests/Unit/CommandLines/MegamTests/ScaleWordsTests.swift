import ArgumentParser
import Testing

@testable import MegamCommands

@Suite struct ScaleWordsTests {
    @Test(arguments: ["shop web=2 db=0", "shop.web=2 db=0", "web=2 shop.db=0", "shop shop.web=2 shop.db=0"])
    func aComponentMayHaveItsFullName(line: String) throws {
        let words = try ScaleWords(line.split(separator: " ").map(String.init))
        #expect(words.assembly == "shop" && words.counts == ["web": 2, "db": 0])
    }

    @Test(arguments: [
        ("shop blog.web=2", "one assembly at a time"), ("shop.web=2 blog.db=1", "one assembly at a time"),
        ("shop.web=2 web=3", "given twice"), ("shop.web.0=2", "is not COMPONENT=COUNT"),
        ("web=two", "is not COMPONENT=COUNT"), ("shop web", "is not COMPONENT=COUNT"),
    ])
    func aMistakeIsNamed(line: String, complaint: String) {
        let error = #expect(throws: ValidationError.self) {
            try ScaleWords(line.split(separator: " ").map(String.init))
        }
        #expect(error?.message.contains(complaint) == true)
    }
}

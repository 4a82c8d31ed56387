import Testing

@testable import MegamCommands

@Suite struct HabitHintTests {
    @Test func everyHabitIsRefusedWithItsAdvice() {
        for row in CommandHints.rows {
            for habit in CommandHints.habits(in: row.habits) {
                let words: [String] = habit.split(separator: " ").map { String($0) }
                #expect(complaint(about: words)?.contains(row.advice) == true, "\(habit)")
            }
        }
    }

    @Test func theAdviceNamesOnlyCommandsThatExist() {
        for row in CommandHints.rows {
            let mentions = row.advice.split(separator: "megam ", omittingEmptySubsequences: false).dropFirst()
            #expect(!mentions.isEmpty, "\(row.habits)")
            for mention in mentions {
                let words: [String] = mention.split(whereSeparator: { $0 == " " || $0 == "," }).map { String($0) }
                // The word after a group is its subcommand, or the sentence's verb.
                let isPair = ["env", "secrets", "routes", "domain", "keys"].contains(words[0])
                #expect(complaint(about: Array(words.prefix(isPair ? 2 : 1))) == nil, "\(row.advice)")
            }
        }
    }

    @Test func aGroupPassesNamesToItsDefaultCommand() {
        #expect(complaint(about: ["deployments", "shop"]) == nil)
        #expect(complaint(about: ["env", "--name", "shop"]) == nil)
    }

    private func complaint(about words: [String]) -> String? {
        do {
            try Megam.checkCommand(words)
            return nil
        } catch {
            return (error as? CommandFailure)?.text ?? "\(error)"
        }
    }
}

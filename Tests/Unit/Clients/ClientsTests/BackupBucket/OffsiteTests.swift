import BackupBucket
import Certificates
import CloudModel
import LaunchModel
import Testing

@Suite struct OffsiteTests {
    @Test func numbersOrderTheBackups() {
        let names = ["10-aa", "9-ff", "09-aa", "1-xy", "1", "-1-aa", "1-aa-bb", "99999999999999999999-aa"]
        #expect(names.compactMap { BackupLabel.Name($0) }.sorted().map(\.description) == ["9-ff", "10-aa"])
    }

    @Test func aDayOfHourlyBackupsIsKeptAndOneOfEachDayOfAMonth() {
        let kept = (1...1_000).filter { BackupLabel.Name(number: $0, snapshot: "a").isKept(beside: 1_000) }
        #expect(kept == Array(stride(from: 288, through: 960, by: 24)) + Array(977...1_000))
    }

    @Test func aWrongClockHoldsNoBackupUp() {
        var status = OffsiteStatus(to: "", everySeconds: 3_600)
        func due(at seconds: Int64) -> Int64 {
            status.millisecondsUntilDue(at: Timestamp(milliseconds: seconds * 1_000)) / 1_000
        }
        (status.answered, status.attemptedAt) = (status.asked, Timestamp(milliseconds: 100_000_000))
        #expect([due(at: 100_600), due(at: 200_000), due(at: 0)] == [3_000, 0, 0])
        status.failure = "refused"
        #expect(due(at: 100_000) == 300)
        status.asked += 1
        #expect(due(at: 100_000) == 0)
    }

    @Test func aRecoveryKeyIsReadAsPeopleKeepIt() {
        let key = SecretKey.random()
        #expect(
            SecretKey(recoveryKey: "\u{feff} \(key.text.prefix(8))-\(key.text.dropFirst(8).uppercased())\r\n") == key)
        #expect(SecretKey(recoveryKey: String(key.text.dropLast())) == nil)
    }

    @Test func eachRepositoryHasAPasswordOfItsOwn() {
        let kits = [
            RecoveryKit(recoveryKey: SecretKey.random().text), RecoveryKit(recoveryKey: SecretKey.random().text),
        ]
        #expect(Set(kits.flatMap { ["a", "b"].map($0.password) } + kits.map(\.recoveryKey)).count == 6)
    }

    @Test(arguments: ["shop", "a-very-long-name-of-a-cluster-in-2026"]) func aClustersIDHasItsName(name: String) {
        for owner in [UInt64.min, .max].map({ CloudOwner(naming: name, random: $0) }) {
            #expect(owner.isSound && owner.label == CloudOwner.label(of: name))
        }
    }
}

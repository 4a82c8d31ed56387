import BackupBucket
import CloudModel
import Testing

@Suite struct BucketArchivesTests {
    private let archives = BucketArchives(
        RecoveryKit(recoveryKey: "0"), organisation: "acme", assembly: "db2", readable: "db")

    private func admits(_ method: String, _ key: String, _ query: [String: String] = [:]) -> Bool {
        archives.admits(ArchiveRequest(method, key: key, query: query, token: 1))
    }

    @Test func aComponentWritesItsOwnFolderAndOnlyReadsTheOther() {
        for (method, query) in [
            ("PUT", [:]), ("DELETE", [:]), ("POST", ["uploads": ""]), ("PUT", ["partNumber": "1", "uploadId": "a"]),
            ("POST", ["uploadId": "a"]), ("DELETE", ["uploadId": "a"]),
        ] {
            #expect(admits(method, "db2/a", query) && !admits(method, "db/a", query))
        }
        for (method, query) in [("GET", [:]), ("HEAD", [:]), ("GET", ["password": ""])] {
            #expect(admits(method, "db2/a", query) && admits(method, "db/a", query) && !admits(method, "db3/a", query))
        }
    }

    @Test func aTrialCopyHasNoFolderAndOnlyReadsItsOriginals() {
        let copy = BucketArchives(RecoveryKit(recoveryKey: "0"), organisation: "acme", assembly: nil, readable: "db")
        #expect(copy.admits(ArchiveRequest("GET", key: "db/a", query: [:], token: 1)))
        for key in ["db/a", "db--trial-0123abcd/a", "../a"] {
            #expect(!copy.admits(ArchiveRequest("PUT", key: key, query: [:], token: 1)))
            #expect(!copy.admits(ArchiveRequest("DELETE", key: key, query: [:], token: 1)))
        }
        #expect(!copy.admits(ArchiveRequest("GET", key: "db2/a", query: [:], token: 1)))
    }

    @Test(arguments: [
        "db2/../db3/a", "db2/./a", "db2//a", "/db2/a", "db2/a/", "db2/..\\a", "db2/ ../a", "db2\u{301}/a",
        "../acme/db2/a",
    ])
    func noKeyLeadsOutOfItsFolder(key: String) { #expect(!admits("GET", key) && !admits("PUT", key)) }

    @Test(arguments: [
        ("db/", true), ("db2/a/b", true), ("db2/.", true), ("db", false), ("", false), ("db2/../", false), ("/", false),
    ])
    func aListStaysInAFolder(prefix: String, isAdmitted: Bool) {
        #expect(admits("GET", "", ["list-type": "2", "prefix": prefix]) == isAdmitted)
    }

    @Test(arguments: ["acl", "versionId", "tagging", "retention"])
    func noOtherParameterReachesTheBucket(name: String) {
        #expect(!admits("GET", "db2/a", [name: ""]) && !admits("PUT", "db2/a", [name: ""]))
        #expect(!admits("GET", "", ["list-type": "2", "prefix": "db2/", name: ""]))
    }
}

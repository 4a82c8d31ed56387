import Foundation
import LaunchModel
import SeededRandom
import Testing

@testable import AccountModel

private let moment = Timestamp(milliseconds: 1_798_193_040_000)
private let dates = [
    "2026-12-25 10:04", "2026-12-25T10:04:00Z", "2026-12-25T11:04:00.000001+01:00", "Friday, 25-Dec-26 10:04:00 UTC",
    "Fri, 25 Dec 2026 10:04:00 GMT",
]

// The answers are those of `openssl md5 -binary | base64` and `openssl dgst -sha256 -hmac secret`.
@Test func signaturesHaveTheKnownAnswers() throws {
    for (body, code) in [
        (#"{"name":"shop"}"#, "a7cc053f6fc2c321bb765ec421dcbed0c9a7400f75f171419a146f6887fafced"),  // URL-safe base64
        (#"{"name":"shop"}"#, "44504c64b2d82944fc164e1df1edfb3b3b26fe97bd404e69efa92079b6eef7f6"),  // plain base64
        ("", "ed6dcfe524a1f4aba4d4ff99de5294b484ea6f3ff9d6548d9049b6d4d1230eef"),
        ("", "6636fee337469ff190397ca7bff977235be8d732b450981230b2a33baadfd232"),  // no digest
    ] {
        let signature = try Signature(hmac: "ada@example.org:" + code, date: dates[0], now: moment)
        let signers = [("/v2/keys", body), ("/v2/keys?a", body), ("/v2/keys", body + " ")].map {
            signature.signer(among: ["other", "secret"], target: $0, body: Array($1.utf8))
        }
        #expect(signers == ["secret", nil, nil])
    }
}

@Test func theDatesOfAllClientsAreRead() {
    for date in dates { #expect(Signature.time(of: date) == moment, "\(date)") }
    #expect(Signature.time(of: "Friday, 25-Dec-26 10:04:00 IST") == nil)
}

@Test func damagedKeysAndDatesAreRefusedWithoutACrash() throws {
    let base64 =
        "AAAAE2VjZHNhLXNoYTItbmlzdHAyNTYAAAAIbmlzdHAyNTYAAABBBBLyHYRxIKqul9W5S9"
        + "JNu3XxzazJIVPMInTUkVBkXGZvQfnoWq3wKdbHA3Jqp/5Lb+1Am14ZP8hKbtEnS01Z+m4="
    let blob = Array(try #require(Data(base64Encoded: base64)))
    var random = SplitMix64(seed: 29)
    func mutate(_ bytes: some Sequence<UInt8>) -> [UInt8] {
        var bytes = Array(bytes)
        let start = Int.random(in: bytes.indices, using: &random)
        let end = Bool.random(using: &random) ? start + 1 : Int.random(in: start...bytes.count, using: &random)
        bytes.replaceSubrange(start..<end, with: [bytes.randomElement(using: &random) ?? 0])
        return bytes
    }
    let framed = "---- BEGIN SSH2 PUBLIC KEY ----\nComment: \"a\\\nb\"\n\(base64)\n---- END SSH2 PUBLIC KEY ----"
    #expect(try SSHPublicKey(pasted: framed).comment == "ab")
    for round in 0..<1_000 {
        let damaged = mutate(blob)
        let key = try? SSHPublicKey(pasted: "ecdsa-sha2-nistp256 " + Data(damaged).base64EncodedString())
        #expect((key != nil) == (damaged == blob), "round \(round)")
        _ = try? SSHPublicKey(pasted: String(decoding: mutate(framed.utf8), as: UTF8.self))
        _ = Signature.time(of: String(decoding: mutate(dates[round % dates.count].utf8), as: UTF8.self))
    }
}

@Test func aCachedGrantEndsWithItsTimeItsGenerationOrALongOutage() {
    let person = Person(
        email: "a@b", name: "", admin: false, disabled: false, hasPassword: false, createdAt: moment, organisations: [])
    let grants = [
        "key": Grant(person: person, expiresAt: nil),
        "session": Grant(person: person, expiresAt: Timestamp(milliseconds: 50)),
    ]
    let both = ["key", "session"]
    var cache = GrantCache()
    func usable(at now: Int64) -> [String] { both.filter { cache.use($0, now: now) != nil } }

    cache.store(grants, for: both, generation: 1, now: 0)
    #expect([49, 50, GrantCache.graceMilliseconds].map(usable) == [both, ["key"], []])

    // An answer from before the change arrives after it.
    cache.store([:], for: [], generation: 2, now: 0)
    cache.store(grants, for: both, generation: 1, now: 0)
    #expect(usable(at: 0).isEmpty)

    cache.store(grants.filter { $0.key == "session" }, for: cache.outdated(at: 2), generation: 2, now: 0)
    #expect(usable(at: 0) == ["session"])
}

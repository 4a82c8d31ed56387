import AccountModel
import Foundation
import LaunchModel
import Testing

@testable import REST

@Suite struct KeyLimitTests {
    private func admin(limitedTo limits: KeyLimits) -> Caller {
        var caller = Caller(email: "a@b.test", isAdmin: true, roles: [:], credential: .bearer)
        caller.limits = limits
        return caller
    }

    @Test func aKeyHasARoleOnlyInTheOrganisationOfTheCallsAssembly() throws {
        var key = admin(limitedTo: KeyLimits(assemblies: ["red/shop", "blue/wiki"], verbs: nil))
        #expect(!key.may(.viewer, in: "red"))
        let shop = try key.about("shop")
        #expect(shop.may(.operator, in: "red") && !shop.may(.viewer, in: "blue"))
        #expect(throws: Problem.self) { try shop.require(.viewer, in: "blue") }
        #expect(throws: Problem.self) { try shop.about("red/shop") }
        key.isAdmin = false
        key.roles = ["red": .viewer]
        let demoted = try key.about("shop")
        #expect(demoted.may(.viewer, in: "red") && !demoted.may(.operator, in: "red"))
    }

    @Test func onlyACopysNamePassesToItsRouteAndGivesNoRole() throws {
        let key = admin(limitedTo: KeyLimits(assemblies: ["red/shop"], verbs: nil))
        for name in ["wiki", "wiki--trial-run", "wiki--trial-0123abcd-2"] {
            #expect(throws: Problem.self) { try key.about(pathName: name) }
        }
        let passed = try key.about(pathName: "wiki--trial-0123abcd")
        #expect(!passed.may(.viewer, in: "red"))
        #expect(throws: Problem.self) { try passed.require(.operator, in: "red") }
    }

    @Test func everyVerbButPreviewIncludesRead() throws {
        for verb in KeyLimits.Verb.allCases where verb != .preview {
            try admin(limitedTo: KeyLimits(assemblies: nil, verbs: [verb])).require(oneOf: [.read])
            try admin(limitedTo: KeyLimits(assemblies: nil, verbs: [verb, .preview])).require(oneOf: [.read])
            let other = admin(limitedTo: KeyLimits(assemblies: nil, verbs: [verb]))
            #expect(throws: Problem.self) { try other.require(oneOf: [.preview]) }
        }
        let key = admin(limitedTo: KeyLimits(assemblies: nil, verbs: [.preview]))
        try key.require(oneOf: [.read, .preview])
        #expect(throws: Problem.self) { try key.require(oneOf: [.read]) }
    }

    @Test func anOlderKeyCoversNothingUntilItIsMigratedAndThenWarnsForAMonth() throws {
        var limits = try JSONDecoder().decode(KeyLimits.self, from: Data(#"{"assemblies":["shop"]}"#.utf8))
        #expect(limits.bareNames == ["shop"])
        #expect(!admin(limitedTo: limits).keyCovers("shop", in: "default"))
        limits.inference = KeyLimits.Inference(organisations: ["shop": "red"], time: 0)
        #expect(admin(limitedTo: limits).keyCovers("shop", in: "red"))
        func warning(afterDays days: Int64) -> String? {
            var key = ProgramKey(id: "1", name: "ci", email: "a@b.test", signs: false, createdAt: .now)
            key.show(limits, now: days * 86_400_000)
            return key.warning
        }
        #expect(warning(afterDays: 29)?.contains("shop (red)") == true)
        #expect(warning(afterDays: 31) == nil)
    }

    @Test(arguments: [["/shop"], ["red/"], ["red/shop/web"], ["red/shop", "blue/shop"]])
    func aNameHasOneValidOrganisation(assemblies: [String]) {
        var new = NewProgramKey(name: "ci")
        new.assemblies = assemblies
        #expect(throws: Problem.self) { try new.checkedLimits() }
    }

    @Test func aLaterOwnerOfANameIsNotItsOwnerAtAnEarlierTime() {
        var history = NameHistory()
        history.launchedIn = "blue"
        history.launches = [
            .init(.launched, by: "blue", at: 40), .init(.launched, by: "red", at: 10),
            .init(.destroyed, by: "red", at: 20),
        ]
        history.reservations = [.init(.used, by: "blue", at: 30)]
        let times: [Int64] = [5, 15, 25, 35, 45]
        let owners = times.map { history.owner(at: $0) ?? "free" }
        #expect(owners == ["free", "red", "free", "blue", "blue"])
        // The entry of red's launch is deleted, and later all others.
        history.launches.remove(at: 1)
        #expect(history.owner(at: 15) == "red")
        history.launches = []
        #expect(history.owner(at: 15) == "blue")
    }
}

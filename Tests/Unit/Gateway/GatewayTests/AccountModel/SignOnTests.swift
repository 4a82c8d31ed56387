import REST
import Testing

@testable import AccountModel

private let totp = TOTP(secret: Array("12345678901234567890".utf8))

// The last six digits of the answers in RFC 6238, appendix B.
@Test func codesAreThoseOfTheStandard() {
    let answers: [Int64: String] = [
        59: "287082", 1_111_111_109: "081804", 1_234_567_890: "005924", 20_000_000_000: "353130",
    ]
    for (seconds, code) in answers {
        let step: Int64 = seconds / 30
        #expect(totp.code(atStep: step) == code)
    }
}

@Test func aCodeCountsOneStepEarlyAndOneStepLate() {
    let code = totp.code(atStep: 1_000)
    let steps: [Int64] = [998, 999, 1_000, 1_001, 1_002]
    let found: [Int64?] = steps.map { totp.step(of: code, now: $0 * 30_000) }
    let expected: [Int64?] = [nil, 1_000, 1_000, 1_000, nil]
    #expect(found == expected)
}

@Test func aSecretSurvivesItsStoredFormAndItsLinkEscapesTheEmail() throws {
    let read = try #require(TOTP(stored: totp.stored))
    #expect(read.typedSecret == "GEZDGNBVGY3TQOJQGEZDGNBVGY3TQOJQ")
    let link = read.link(for: "a+b@example.org", at: "example.org")
    let label = "megam%20example.org:a%2Bb@example.org"
    #expect(link == "otpauth://totp/\(label)?secret=\(read.typedSecret)&issuer=megam%20example.org")
}

// RFC 4648, section 10.
@Test func base32HasTheKnownAnswers() {
    let answers: [String: String] = ["": "", "f": "MY", "foo": "MZXW6", "fooba": "MZXW6YTB", "foobar": "MZXW6YTBOI"]
    for (text, encoded) in answers { #expect(Base32.text(Array(text.utf8)) == encoded) }
}

@Test func anApprovalCodeMayBeTypedLooselyButNotWrongly() {
    let code = ApprovalCode(ofSecret: "a secret")
    let loose: String = code.description.lowercased().replacing("-", with: " ")
    #expect(ApprovalCode(typed: loose) == code)
    let wrong: [String] = ["", code.body, code.description + "A", code.body + "00"]
    for typed in wrong { #expect(ApprovalCode(typed: typed) == nil) }
}

@Test func theHighestRoleOfAPersonsGroupsCounts() {
    let texts = ["acme=shop:viewer", "acme:owners=shop:owner", "cn=ops,dc=acme=admin", "others=wiki:owner"]
    let rules: [GroupRule] = texts.compactMap { GroupRule(text: $0) }
    let written: [String] = rules.map { $0.text }
    #expect(written == texts)
    let rights = GroupRights(of: ["acme:owners", "acme"], by: rules)
    let expected: [String: Role] = ["shop": .owner]
    #expect(rights.roles == expected)
    #expect(!rights.admin)
    #expect(GroupRights(of: ["cn=ops,dc=acme"], by: rules).admin)
    #expect(GroupRights(of: ["ACME", "acme:"], by: rules).isEmpty)
}

@Test(arguments: ["", "acme", "=admin", "acme=", "acme=shop", "acme=:owner", "acme=shop:admin"])
func aMalformedGroupRuleIsRefused(_ text: String) { #expect(GroupRule(text: text) == nil) }

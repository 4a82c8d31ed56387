import OpenID
import Testing

private func isAccepted(issuer: String, expecting expected: String) -> Bool {
    let json = #"{"iss": "\#(issuer)", "aud": "megam", "sub": "1", "nonce": "once", "iat": 1000, "exp": 2000}"#
    let expectation = IDToken.Expectation(issuer: expected, clientID: "megam", nonce: "once", nowSeconds: 1_000)
    return (try? IDToken(verifiedClaims: Array(json.utf8), expecting: expectation)) != nil
}

@Test func onlyGoogleMayLeaveOutTheSchemeOfItsIssuer() {
    #expect(isAccepted(issuer: "accounts.google.com", expecting: "https://accounts.google.com"))
    #expect(isAccepted(issuer: "https://accounts.google.com", expecting: "https://accounts.google.com"))
    #expect(!isAccepted(issuer: "id.example.org", expecting: "https://id.example.org"))
    #expect(!isAccepted(issuer: "accounts.google.com", expecting: "https://id.example.org"))
}
